package playground

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"pveha/internal/ha"
	recorded "pveha/internal/history"
)

// withRecord refuses a request about the record if the session has none.
func (v *Server) withRecord(handle func(http.ResponseWriter, *http.Request, *Record)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if v.session.record == nil {
			refuse(w, errors.New("the simulator was started without --history"))
			return
		}
		handle(w, r, v.session.record)
	}
}

func showRecord(w http.ResponseWriter, _ *http.Request, record *Record) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(record.view)
}

func explainRecord(w http.ResponseWriter, r *http.Request, record *Record) {
	query := r.URL.Query()
	at, err := strconv.ParseInt(query.Get("at"), 10, 64)
	if err != nil {
		refuse(w, fmt.Errorf("at is %q, want milliseconds since 1970", query.Get("at")))
		return
	}
	sid, err := ha.ParseSID(query.Get("service"))
	if err != nil {
		refuse(w, err)
		return
	}
	e, err := record.explain(recorded.Time(at), sid)
	if err != nil {
		refuse(w, err)
		return
	}
	answer(w, http.StatusOK, e)
}

type branchRequest struct {
	At recorded.Time `json:"at"`
	Up []string      `json:"up"`
}

func (v *Server) branch(w http.ResponseWriter, r *http.Request, record *Record) {
	change(w, r, maxCommands, func(q branchRequest) (any, error) { return nil, v.session.branch(record, q.At, q.Up) })
}
