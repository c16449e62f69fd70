package etcdstore

import (
	"context"
	"crypto/rand"
	"strings"
)

// A survey is a request that every online node answers. Its keys begin with a nonce, which distinguishes
// the answers from those to an earlier survey.

// Ask returns the answers of the online nodes, when all have answered or ctx has ended. The caller must
// hold a domain lock, as there is only one question at a time.
func (s *Store) Ask(ctx context.Context, question string) (map[string]string, error) {
	id := rand.Text() + " "
	if err := s.change(ctx, func(t *txn) error {
		t.put(questionKey, id+question)
		return nil
	}); err != nil {
		return nil, about("ask the nodes about", question, err)
	}
	answers := map[string]string{}
	_ = s.await(ctx, func() (all bool) { // after a timeout, the caller gets the answers received so far
		all = true
		for node := range onlineNodes(s.replica.keys[onlineKey]) {
			answer, given := strings.CutPrefix(string(s.replica.keys[answerKeys+node].value), id)
			all = all && given
			if given {
				answers[node] = answer
			}
		}
		return all
	})
	return answers, nil
}

// Answer answers each question for this node, until ctx ends.
func (s *Store) Answer(ctx context.Context, answer func(ctx context.Context, question string) string) {
	for ctx.Err() == nil {
		s.mu.Lock()
		id, question, asked := strings.Cut(string(s.replica.keys[questionKey].value), " ")
		open := asked && !strings.HasPrefix(string(s.replica.keys[answerKeys+s.cfg.Node].value), id+" ")
		news := s.news.next()
		s.mu.Unlock()
		if open {
			text := id + " " + answer(ctx, question)
			_ = s.asMember(ctx, func(t *txn) error { // a failure is retried at the next change
				t.put(answerKeys+s.cfg.Node, text)
				return nil
			})
		}
		select {
		case <-news:
		case <-ctx.Done():
		}
	}
}
