package webhook

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Headers of a request. The first two are Parlor's own. The others are those of Standard Webhooks
// 1.0.0, so that its libraries can verify the request.
const (
	HeaderTimestamp = "Parlor-Timestamp" // when the request was sent, in Unix seconds
	HeaderSignature = "Parlor-Signature" // see Sign

	HeaderID                = "Webhook-Id"        // a hash of the body, so that copies have the same id
	HeaderStandardTimestamp = "Webhook-Timestamp" // the same as HeaderTimestamp
	HeaderStandardSignature = "Webhook-Signature" // signatures with all keys
)

// standardPrefix is the beginning of a key whose other characters are base64.
const standardPrefix = "whsec_"

// Sign returns the signature of a request: "v1=" and the HMAC-SHA256 in hexadecimal digits. The
// HMAC is that of the timestamp in decimal digits, a dot, and the body.
//
// To verify a request, the receiver computes the signature, too, and compares both in constant
// time. It must also refuse old timestamps.
func Sign(key []byte, timestamp int64, body []byte) string {
	return "v1=" + hex.EncodeToString(signature(key, strconv.FormatInt(timestamp, 10), body))
}

// signature returns the HMAC-SHA256 of before, a dot, and the body.
func signature(key []byte, before string, body []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(before + "."))
	mac.Write(body)
	return mac.Sum(nil)
}

// sign sets the headers that prove that this server has sent the request.
func sign(h http.Header, keys [][]byte, now time.Time, body []byte) {
	at := strconv.FormatInt(now.Unix(), 10)
	h.Set(HeaderTimestamp, at)
	h.Set(HeaderSignature, Sign(keys[0], now.Unix(), body))
	sum := sha256.Sum256(body)
	id := "msg_" + hex.EncodeToString(sum[:16])
	var all []string
	for _, key := range keys {
		for _, key := range keyForms(key) {
			all = append(all, "v1,"+base64.StdEncoding.EncodeToString(signature(key, id+"."+at, body)))
		}
	}
	h.Set(HeaderID, id)
	h.Set(HeaderStandardTimestamp, at)
	h.Set(HeaderStandardSignature, strings.Join(all, " "))
}

// keyForms returns the key and, if it is base64, also the decoded bytes, which the libraries of
// Standard Webhooks use as the key.
func keyForms(key []byte) [][]byte {
	all := [][]byte{key}
	if decoded, err := base64.StdEncoding.DecodeString(string(bytes.TrimPrefix(key, []byte(standardPrefix)))); err == nil {
		all = append(all, decoded)
	}
	return all
}
