package main

import (
	"reflect"
	"strings"
	"testing"
)

func TestClientListenerFlag(t *testing.T) {
	var got clientListenerFlag
	for _, text := range []string{
		"name=A,address=:1,advertised=[::1]:2,tls=true,mechanism=PLAIN,mechanism=OAUTHBEARER",
		"name=B,address=:3,advertised-file=/a=b,client-certificates=true",
	} {
		if err := got.Set(text); err != nil {
			t.Fatal(err)
		}
	}
	want := clientListenerFlag{
		{Name: "A", Address: ":1", Advertised: "[::1]:2", TLS: true, Mechanisms: []string{"PLAIN", "OAUTHBEARER"}},
		{Name: "B", Address: ":3", AdvertisedFile: "/a=b", ClientCertificates: true},
	}
	for text, message := range map[string]string{
		"":                          "must be key=value",
		"name=C,tls":                "must be key=value",
		"name=C,mechanisms=PLAIN":   "unknown key",
		"name=C,tls=yes":            "true or false",
		"name=C,tls=true,tls=false": "set twice",
	} {
		if err := got.Set(text); err == nil || !strings.Contains(err.Error(), message) {
			t.Errorf("%q: got %v, want %q", text, err, message)
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
