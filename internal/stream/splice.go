package stream

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// Splice upgrades a request to a plain byte stream, and copies between it and target
// until the client closes it. It closes target.
func Splice(w http.ResponseWriter, r *http.Request, target net.Conn) {
	defer target.Close()
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	defer client.Close()
	defer context.AfterFunc(r.Context(), func() { _, _ = target.Close(), client.Close() })()
	_ = client.SetDeadline(time.Time{})
	if _, err := io.WriteString(client, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n"); err != nil {
		return
	}
	var receiver sync.WaitGroup
	defer receiver.Wait()
	receiver.Go(func() {
		_, _ = io.Copy(target, buffered)
		// Closing with unread input would reset the connection, and lose an early response.
		_, _ = io.Copy(io.Discard, buffered)
		_ = target.Close()
	})
	_, _ = io.Copy(client, target)
	if half, ok := client.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
}
