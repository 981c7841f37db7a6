package auth

import "testing"

func TestABrokerWithoutKeysReportsThatBeforeItsFirstFetchEnds(t *testing.T) {
	f := newProviderFixture(t)
	if report, found := f.provider.Report(); !found || !report.Pending || report.HasKeys {
		t.Errorf("before the first fetch: %+v, %v", report, found)
	}
	f.pollAfter(0)
	f.restart()
	if report, found := f.provider.Report(); found {
		t.Errorf("with stored keys: %+v", report)
	}
}
