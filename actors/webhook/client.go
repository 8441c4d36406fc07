package webhook

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"syscall"
	"time"
)

// NewClient returns a client for requests to webhooks. It does not follow redirects. If allowed is not
// nil, the client connects only to addresses for which it returns true. It is asked about the address
// itself, after the name was resolved, and so no proxy is used.
func NewClient(allowed func(netip.Addr) bool) *http.Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost = maxRequests
	if allowed != nil {
		dialer := net.Dialer{Timeout: 10 * time.Second, Control: func(_, address string, _ syscall.RawConn) error {
			if a, err := netip.ParseAddrPort(address); err != nil || !allowed(a.Addr().Unmap()) {
				return ErrAddress
			}
			return nil
		}}
		transport.Proxy, transport.DialContext = nil, dialer.DialContext
	}
	return &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// ErrAddress means that a webhook has an address to which this server may not connect.
var ErrAddress = errors.New("webhook: the server may not connect to this address")

// WithoutURL returns the cause of an error of http.Client, without the URL, which may contain a secret.
func WithoutURL(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err
	}
	return err
}
