// Package golden is the test kit for golden files: files with the expected results,
// which tests rewrite when they run with -update. It also finds the folder of
// recordings beside the checkout.
//
// It links package testing and belongs in tests. Code that commands need too is in
// package corpus.
package golden
