package httpfront

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/parlor-sse/parlor/actors"
)

// AbsentNodes lets an operator give up the absent nodes of a cluster. A *cluster.Cluster implements it.
type AbsentNodes interface {
	// LossOf returns what GiveUp would cost, and changes nothing.
	LossOf(ctx context.Context, nodes []string) (actors.Loss, error)
	// GiveUp lets the rooms that wait for these nodes continue without them.
	GiveUp(ctx context.Context, nodes []string) error
}

var errCantGiveUp = refusal{status: 409, code: "cant_give_up", message: "This server is not part of a cluster."}

// giveUp answers with what is lost if the nodes in the query are given up. A POST also gives them up.
// That can destroy data, and the answer names rooms of all kinds, so it needs the rights of a backup.
func (a *Admin) giveUp(r *http.Request) ([]byte, error) {
	s := a.server
	if err := s.auth.authorizeOperator(r, "Giving nodes up"); err != nil {
		return nil, err
	}
	if s.cfg.Absent == nil {
		return nil, errCantGiveUp
	}
	nodes := r.URL.Query()["node"]
	if len(nodes) == 0 || len(r.URL.Query()) > 1 { // a parameter such as dry-run must not be ignored
		return nil, errQuery.withMessage("The only parameter is node, once for each absent node, as in ?node=n4&node=n5.")
	}
	loss, err := s.cfg.Absent.LossOf(r.Context(), nodes)
	if err == nil && r.Method == http.MethodPost {
		err = s.cfg.Absent.GiveUp(r.Context(), nodes)
	}
	if no, ok := errors.AsType[actors.CantGiveUpError](err); ok {
		return nil, errCantGiveUp.withMessage("Nothing was changed, because " + string(no) + ".")
	}
	if err != nil {
		return nil, errUnavailable.withMessage("The cluster has not answered: " + err.Error() + ". parlor members shows whether the nodes are still absent.")
	}
	return json.Marshal(loss)
}
