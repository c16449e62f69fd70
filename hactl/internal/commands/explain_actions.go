package commands

import (
	"slices"

	"pveha/internal/remedy"
)

// explainedSentence is a sentence of an explanation that names an action.
type explainedSentence struct {
	Text  string        `json:"text"`
	Parts []remedy.Part `json:"parts"`
}

// addActions describes the commands in the sentences of the finished report.
func (e *ExplainReport) addActions() {
	for _, sentence := range e.Remedies {
		text, actions, parts := sentence.Render()
		if parts != nil {
			e.Sentences = append(e.Sentences, explainedSentence{Text: text, Parts: parts})
		}
		for _, action := range actions {
			if !slices.Contains(e.Actions, action) {
				e.Actions = append(e.Actions, action)
			}
		}
	}
}
