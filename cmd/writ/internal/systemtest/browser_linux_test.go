package systemtest

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/internal/testenv"
)

// browser drives one page of Chromium over the DevTools pipe. It resolves no names.
type browser struct {
	t       *testing.T
	in      *os.File
	out     *bufio.Reader
	session string
	lastID  int
	// requests has the URL of each request, and problems each script or policy error.
	requests, problems []string
}

type params = map[string]any

func startBrowser(t *testing.T) *browser {
	chromium := testenv.RequireProgram(t, "chromium")
	commands, in, err := os.Pipe()
	must(t, err)
	out, answers, err := os.Pipe()
	must(t, err)
	dir, err := os.MkdirTemp("", "chromium-")
	must(t, err)
	cmd := exec.Command(chromium, "--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--user-data-dir="+dir, "--remote-debugging-pipe",
		"--disable-background-networking", "--disable-component-update", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
	cmd.ExtraFiles, cmd.SysProcAttr = []*os.File{commands, answers}, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	must(t, cmd.Start())
	commands.Close()
	answers.Close()
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait()
		in.Close()
		out.Close()
		os.RemoveAll(dir)
	})
	must(t, out.SetReadDeadline(time.Now().Add(10*time.Minute)))
	b := &browser{t: t, in: in, out: bufio.NewReader(out)}
	target := b.call("Target.createTarget", params{"url": "about:blank"})["targetId"]
	b.session, _ = b.call("Target.attachToTarget", params{"targetId": target, "flatten": true})["sessionId"].(string)
	for _, domain := range []string{"Network", "Runtime", "Log"} {
		b.call(domain+".enable", params{})
	}
	b.call("Emulation.setDeviceMetricsOverride", params{"width": 1280, "height": 800, "deviceScaleFactor": 1, "mobile": false})
	return b
}

// call returns nil if the command fails, as it may during a navigation.
func (b *browser) call(method string, p params) params {
	b.t.Helper()
	b.lastID++
	command := params{"id": b.lastID, "method": method, "params": p}
	if b.session != "" {
		command["sessionId"] = b.session
	}
	text, err := json.Marshal(command)
	must(b.t, err)
	_, err = b.in.Write(append(text, 0))
	must(b.t, err)
	for {
		text, err := b.out.ReadBytes(0)
		must(b.t, err)
		var m struct {
			ID     int
			Method string
			Result params
			Params struct{ Request struct{ URL string } }
		}
		must(b.t, json.Unmarshal(text[:len(text)-1], &m))
		switch {
		case m.ID == b.lastID:
			return m.Result
		case m.Method == "Network.requestWillBeSent":
			b.requests = append(b.requests, m.Params.Request.URL)
		case m.Method == "Runtime.exceptionThrown", m.Method == "Log.entryAdded" && strings.Contains(string(text), `"source":"security"`):
			b.problems = append(b.problems, string(text))
		}
	}
}

func (b *browser) evaluate(expression string) any {
	result, _ := b.call("Runtime.evaluate", params{"expression": expression, "returnByValue": true})["result"].(params)
	return result["value"]
}

// await returns the first value of an expression that is not false or missing.
func (b *browser) await(expression string) any {
	b.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if v := b.evaluate(expression); v != nil && v != false {
			return v
		}
	}
	b.t.Fatalf("%s never held; errors: %q; the page has:\n%v", expression, b.problems, b.evaluate("document.body.innerText"))
	return nil
}

// awaitVisible returns the center of an element once it is on screen and uncovered.
func (b *browser) awaitVisible(selector string) params {
	b.t.Helper()
	return b.await(fmt.Sprintf(`(() => {
		const e = document.querySelector(%q), r = e.getBoundingClientRect(), x = r.x + r.width / 2, y = r.y + r.height / 2;
		return !document.body.innerText.includes("Loading…") && e.contains(document.elementFromPoint(x, y)) && {x, y};
	})()`, selector)).(params)
}

func (b *browser) click(selector string) {
	b.t.Helper()
	at := b.awaitVisible(selector)
	for _, kind := range []string{"mousePressed", "mouseReleased"} {
		b.call("Input.dispatchMouseEvent", params{"type": kind, "x": at["x"], "y": at["y"], "button": "left", "clickCount": 1})
	}
}

func (b *browser) typeText(text string) {
	for _, r := range text {
		b.call("Input.dispatchKeyEvent", params{"type": "keyDown", "key": string(r), "text": string(r)})
	}
}
