package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// patience is how long the page may take to show something that has no stated limit.
const patience = 30 * time.Second

type screen struct {
	name, scheme  string
	width, height int64
}

var (
	laptop = screen{"laptop", "light", 1280, 800}
	dark   = screen{"laptop-dark", "dark", 1280, 800}
	phone  = screen{"phone", "light", 375, 700}
)

// browser is one tab of Chromium. Its methods need the context that startBrowser returns.
type browser struct {
	close       func()
	screenshots string

	mu      sync.Mutex
	console []error
}

func startBrowser(ctx context.Context, path, screenshots string) (context.Context, *browser) {
	// The defaults disable background networking. The rule also keeps Chromium's own services from resolving any name.
	// The sandbox does not start on many CI machines, and the browser loads only the page.
	ctx, stopProcess := chromedp.NewExecAllocator(ctx, append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path),
		chromedp.DisableGPU, chromedp.NoSandbox,
		chromedp.Flag("disable-component-update", true), chromedp.Flag("no-proxy-server", true), chromedp.Flag("hide-scrollbars", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"), chromedp.WindowSize(int(laptop.width), int(laptop.height)))...)
	ctx, closeTab := chromedp.NewContext(ctx)
	b := &browser{close: func() { closeTab(); stopProcess() }, screenshots: screenshots}
	messages := chromedp.Console(ctx)
	go func() {
		for message, err := range messages {
			if err != nil {
				return
			}
			// The checks cause failed requests. A request to another origin would violate the policy, whose source is security.
			if message.Source != "network" && (message.Type == chromedp.ConsoleException || message.Type == "error") {
				b.mu.Lock()
				b.console = append(b.console, fmt.Errorf("console: %s:%d: %s", message.URL, message.Line+1, message.Text))
				b.mu.Unlock()
			}
		}
	}()
	return ctx, b
}

// consoleErrors returns the page's exceptions and its violations of the Content-Security-Policy.
func (b *browser) consoleErrors() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return errors.Join(b.console...)
}

// step is something that a user does or sees.
type step func(context.Context) error

func steps(ctx context.Context, all ...step) error {
	for _, s := range all {
		if err := s(ctx); err != nil {
			return err
		}
	}
	return nil
}

func do(actions ...chromedp.Action[chromedp.Void]) step {
	return func(ctx context.Context) error { return chromedp.Do(ctx, actions...) }
}

func evaluate(script string) step { return do(chromedp.Evaluate[chromedp.Void](script)) }

// open loads a URL from scratch, even if only its fragment differs from the current one.
func open(url string) step { return do(chromedp.Navigate("about:blank"), chromedp.Navigate(url)) }

// textOf returns the visible text of all elements that match a selector, with single spaces.
func textOf(ctx context.Context, selector string) (string, error) {
	const script = `[...document.querySelectorAll(%q)].map((e) => e.innerText).join(' ').replace(/\s+/g, ' ')`
	return chromedp.Run(ctx, chromedp.Evaluate[string](fmt.Sprintf(script, selector)))
}

// shows waits until the text of the elements matches a regular expression.
func shows(selector, pattern string) step { return showsWithin(patience, selector, pattern) }

func showsWithin(limit time.Duration, selector, pattern string) step {
	wanted := regexp.MustCompile(pattern)
	return eventually(limit, func(ctx context.Context) error {
		text, err := textOf(ctx, selector)
		if err == nil && !wanted.MatchString(text) {
			err = fmt.Errorf("%s shows %q, want a match of %q", selector, text, pattern)
		}
		return err
	})
}

// holds waits until a JavaScript expression is true.
func holds(expression string) step {
	return eventually(patience, func(ctx context.Context) error {
		ok, err := chromedp.Run(ctx, chromedp.Evaluate[bool](expression))
		if err == nil && !ok {
			err = fmt.Errorf("%s is false", expression)
		}
		return err
	})
}

func eventually(limit time.Duration, check step) step {
	return func(ctx context.Context) error {
		// The check gets the tab's own context, because the tab ends with the context of its first action.
		return wait.Poll{Within: limit, Every: 50 * time.Millisecond}.Until(ctx, func(context.Context) error { return check(ctx) })
	}
}

// capture saves the page on each screen, and checks that none needs horizontal scrolling.
func (b *browser) capture(name string) step {
	return func(ctx context.Context) error {
		for _, s := range []screen{phone, dark, laptop} {
			if err := b.screenshot(ctx, name, s); err != nil {
				return err
			}
			if err := holds(fmt.Sprint("document.documentElement.scrollWidth <= ", s.width))(ctx); err != nil {
				return err
			}
		}
		return nil
	}
}

func (b *browser) screenshot(ctx context.Context, name string, s screen) error {
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: s.scheme}}}
	if _, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, media); err != nil {
		return err
	}
	const nextFrame = `new Promise((done) => requestAnimationFrame(() => setTimeout(done)))`
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(s.width, s.height), chromedp.Evaluate[chromedp.Void](nextFrame, chromedp.EvalAwaitPromise)); err != nil {
		return err
	}
	png, err := chromedp.Run(ctx, chromedp.FullScreenshot(100))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(b.screenshots, name+"-"+s.name+".png"), png, 0o644)
}
