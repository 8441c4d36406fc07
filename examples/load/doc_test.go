// Package load_test tests the k6 script without k6. Node.js runs its functions against a real server,
// with stubs for the modules of k6. It does not test that k6 itself accepts the script.
package load_test
