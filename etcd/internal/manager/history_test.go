package manager_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/manager"
)

func TestHandler(t *testing.T) {
	get := func(script, query string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		manager.HistoryHandler([]string{"sh", "-c", script, "sh"}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, manager.HistoryRoute+query, http.NoBody))
		return w
	}
	require.Equal(t, "--brief --since 2026-01-02T03:04:05.000Z\n", get(`echo "$@"`, "?option=--brief&option=--since&option=2026-01-02T03:04:05.000Z").Body.String())
	require.Equal(t, http.StatusBadRequest, get("true", "?option=--export&option=file").Code)
	failed := get("echo no record >&2; exit 1", "")
	require.Equal(t, http.StatusInternalServerError, failed.Code)
	require.Contains(t, failed.Body.String(), "no record")
	require.PanicsWithValue(t, http.ErrAbortHandler, func() { get("echo half; exit 1", "") })
}
