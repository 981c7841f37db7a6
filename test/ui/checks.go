package main

import (
	"context"
	"fmt"
	"regexp"
	"syscall"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/highwater-io/highwater/internal/localkube"
)

const ordersLink = "#/partitions/orders/0"

func (s *suite) dev(args ...string) step {
	return func(ctx context.Context) error {
		_, err := s.Dev(ctx, args...)
		return err
	}
}

func click(selector string) step { return do(chromedp.Click(chromedp.CSS(selector))) }
func press(keys string) step     { return do(chromedp.KeyEvent(keys)) }

func (s *suite) overview(ctx context.Context) error {
	return steps(ctx,
		open(s.page.url),
		shows("#health", "Healthy"),
		shows(".zone h3", "^zone-0 zone-1 zone-2$"),
		shows("#broker-1", `Active .* [\d.]+ KiB/s in .* in sync .* \d+% of`),
		shows("#quorum", `epoch \d+.* leader`),
		shows(".block .label", "^clicks orders payments shop.carts __consumer_offsets$"),
		shows("#topics td.name", "^clicks .*payments"),
		shows("#clients", "web-tracker"),
		shows("#lag tbody tr:first-child", `^billing .* \d+ (s|min)$`),
		shows("#cross-zone", `\(replication\).* Total .*local-leaders saves up to [\d.]+ KiB/s, or [\d.]+ a month`),
		shows("#cross-zone td.name", "web-tracker .*in zone-0"),
		s.capture("overview"),
		click(`#cross-zone .tabs a[href$="topic"]`), shows("#cross-zone td.name", "^clicks"),
		click(`#clients .tabs a[href$="user"]`), shows("#clients", "User:logs-admin.*User:shop.checkout"),
	)
}

func (s *suite) keyboard(ctx context.Context) error {
	focused := func(label string) step { return holds(fmt.Sprintf("document.activeElement.ariaLabel === %q", label)) }
	return steps(ctx,
		press("/"+kb.Backspace+"pay"), // chromedp types the slash, although the page has handled the key.
		shows(".block .label", "^payments$"),
		do(chromedp.Reload()), shows(".block .label", "^payments$"),
		do(chromedp.Focus(chromedp.ID("filter"))), press(kb.Tab+kb.Tab), focused("payments/0: Healthy"),
		press(kb.End+kb.ArrowLeft), focused("payments/4: Healthy"),
		press(kb.Enter), shows("h1", "^payments/4$"),
		do(chromedp.Reload()), shows("#timeline", "Created on brokers"),
		press(kb.Escape), shows("#nodes", "Broker 0"),
	)
}

func (s *suite) tenant(ctx context.Context) error {
	stopLoad, err := startLoad(ctx, s.Cluster, application{user: tenant, topic: "shop.carts", clientID: markup, recordsPerTick: 1})
	if err != nil {
		return err
	}
	defer stopLoad()
	page, err := serve(s.Proof, "--user", tenant)
	if err != nil {
		return err
	}
	defer page.stop()
	// The documents must lack what the page does not display, too.
	const documents = `Promise.all(['overview', 'lag', 'top/topic', 'top/client', 'top/user', 'top/group', 'zones/topic', 'zones/client'].map((name) => fetch('api/' + name).then((r) => r.text()))).then((all) => all.join())`
	others := regexp.MustCompile(`clicks|payment|order|billing|analytics|shipping|web-tracker|logs-admin|__consumer_offsets`)
	return steps(ctx,
		open(page.url),
		shows(".block .label", `^shop\.carts$`),
		shows("#topics td.name", `^shop\.carts$`),
		shows("#clients", `storefront.*`+regexp.QuoteMeta(`<img src=x>\u{202e}`)),
		shows("#lag", `shop\.reminders`),
		func(ctx context.Context) error {
			text, err := chromedp.Run(ctx, chromedp.Evaluate[string](documents, chromedp.EvalAwaitPromise))
			if name := others.FindString(text); name != "" {
				return fmt.Errorf("the tenant's documents have %q: %s", name, text)
			}
			return err
		},
		s.capture("tenant"),
		click(".cell"), shows("#replicas", "Leader"),
		open(page.url+ordersLink), shows("main", "does not exist, or "+tenant+" may not describe it"),
	)
}

func (s *suite) withoutViewer(ctx context.Context) error {
	page, err := serve(s.Proof, "--user", tenant, "--as", "shopper")
	if err != nil {
		return err
	}
	defer page.stop()
	return steps(ctx,
		open(page.url),
		shows(".block .label", `^shop\.carts$`), shows("#legend", "4 Healthy"), shows("#lag", `shop\.reminders`),
		shows("#summary", "the metadata cannot be read.* create rolebinding"),
		click(".cell"), shows("[role=alert]", "reading the viewer certificate is forbidden"),
	)
}

func (s *suite) kill(ctx context.Context) error {
	var killedAt time.Time
	return steps(ctx,
		open(s.page.url), shows("#broker-1 .badge", "Active"),
		func(context.Context) error {
			killedAt = time.Now()
			_, err := localkube.Signal(s.Dir, "logs-1", syscall.SIGKILL) // highwater dev kill would add its own start to the time.
			return err
		},
		showsWithin(3*time.Second, "#broker-1 .badge", "Fenced|Needs attention|Restarted"),
		func(ctx context.Context) error {
			text, err := textOf(ctx, "#broker-1 .badge")
			s.Say("  broker 1 showed %q after %d ms", text, time.Since(killedAt).Milliseconds())
			return err
		},
		click(`.cell[href="`+ordersLink+`"]`),
		shows("#timeline", `ISR expansion ISR [\d,]+ \(1 joined\).* Election ISR shrink Leader \d; ISR [\d,]+ \(1 left, (fenced|restarted)\)`),
		shows("#replica-1", "In sync"),
	)
}

func (s *suite) isolation(ctx context.Context) error {
	return steps(ctx,
		open(s.page.url), shows("#health", "Healthy"),
		s.dev("fault", "cut", "logs-2", "*", "*"),
		shows("#broker-2 .badge", "Fenced"),
		shows("#legend", `\d+ Under-replicated`),
		shows("#attention", `clicks/\d+ . Under-replicated`),
		shows("#broker-2", "Load –"),
		s.capture("degraded"),
		click(`.cell.warn[href="`+ordersLink+`"]`),
		shows("#replica-2", `Offline Offset [\d,]+ [\d,]+ behind`),
		shows("#timeline li:first-child", `ISR shrink .*\(2 left, fenced\)`),
		s.capture("partition"),
		s.dev("fault", "heal", "*", "*", "*"),
		shows("#timeline", `ISR expansion .*\(2 joined\)`),
	)
}

// largeMap replaces the map in the responses, because one machine cannot run 100,000 partitions.
func (s *suite) largeMap(ctx context.Context) error {
	const replaceMap = `{
		const special = {1234: '17h1o32h', 300: '20h30u', 1700: '50r'};
		const map = Array.from({length: 2000}, (_, i) => ({topic: 'events-' + String(i).padStart(4, '0'), runs: special[i] ?? '50h'}));
		const original = fetch;
		window.fetch = async (url, options) => {
			const response = await original(url, options);
			return url === 'api/overview' ? Response.json({...await response.json(), map, partitions: []}) : response;
		};
	}`
	return steps(ctx,
		open(s.page.url), shows("#health", "Healthy"), evaluate(replaceMap),
		shows("#legend", "1 Offline . 30 Under-replicated . 50 Reassigning . 99,919 Healthy"),
		holds(`document.querySelectorAll('.cell').length <= 1000 && document.querySelectorAll('.cell.critical').length === 1`),
		s.capture("large"),
		click(".cell.critical"), shows("#map .scope", "^105 of 100,000 partitions"),
		holds(`document.querySelector('.cell.critical').hash === '#/partitions/events-1234/17'`),
	)
}

func (s *suite) failures(ctx context.Context) error {
	return steps(ctx,
		open(s.page.url+"#/?topic=nothing"), shows("#map", "No partition matches"),
		open(s.page.url+"#/partitions/gone/0"), shows("[role=alert]", "Partition gone/0 does not exist"),
		open(s.page.url), shows("#connection", "Live"), shows("#lag", "billing"),
		func(context.Context) error { s.page.stop(); return nil },
		shows("#connection", "Disconnected"), shows("[role=alert]", "has stopped.* Showing the state at"),
		s.capture("disconnected"),
	)
}
