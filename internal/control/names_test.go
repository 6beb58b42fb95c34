package control

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestNamesAreChecked: a name with control characters gets 400, and does not reach the agent.
func TestNamesAreChecked(t *testing.T) {
	checkName[PauseRequest](t, "holder", `"%s"`)
	checkName[ResumeRequest](t, "holder", `"%s"`)
	checkName[RecoverRequest](t, "by", `"%s"`)
	checkName[RecoverRequest](t, "lost", `["a","%s"]`)
	checkName[RecoverRequest](t, "give_up", `["%s"]`)
	checkName[RollRequest](t, "by", `"%s"`)
	checkName[RewindRequest](t, "by", `"%s"`)
	checkName[PrefixRequest](t, "by", `"%s"`)
}

func checkName[Q any](t *testing.T, key, value string) {
	t.Helper()
	for name, want := range map[string]int{`Zoë@host`: http.StatusOK, `a\u001b[2J`: http.StatusBadRequest, `a\nb`: http.StatusBadRequest} {
		reached, w := false, httptest.NewRecorder()
		body := `{"` + key + `":` + strings.Replace(value, "%s", name, 1) + `}`
		post(func(context.Context, Q) (bool, error) { reached = true; return true, nil })(w, httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body)))
		if w.Code != want || reached != (want == http.StatusOK) || !reached && !strings.Contains(w.Body.String(), key+": want one line") {
			t.Errorf("%T %s: %d %s", *new(Q), body, w.Code, w.Body)
		}
	}
}
