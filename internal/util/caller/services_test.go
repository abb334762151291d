package caller_test

import (
	"context"
	"iter"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/apps/follow"
	"github.com/holdfast-ipfs/holdfast/internal/apps/mirror"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/content/upload"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/http/tenancy"
	"github.com/holdfast-ipfs/holdfast/internal/observe/overview"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func TestMissingCallerHasNoScopeAndNoNamespace(t *testing.T) {
	missing := caller.Of(t.Context())
	if api.ValidateNamespace(missing.In()) == nil {
		t.Errorf("the namespace %q can exist", missing.In())
	}
	for _, scope := range append(api.AllScopes(), route.AnyCredential) {
		if _, err := route.Admit(httptest.NewRequest("GET", "/", nil), scope, route.NoNamespace); err == nil || missing.May(scope) {
			t.Errorf("a missing caller has the scope %s", scope)
		}
	}
	missing.Namespace = api.DefaultNamespace
	if _, err := caller.Require(caller.OrSelf(api.WithCaller(t.Context(), missing))); err == nil {
		t.Error("a missing caller gains rights by being stored in a context")
	}
	if by, err := caller.Require(caller.OrSelf(t.Context())); err != nil || by != api.CallerOf(t.Context()) || !by.May(api.ScopeAdmin) {
		t.Errorf("the default of the exported packages is %+v, %v", by, err)
	}
}

// The services have no dependencies, so a method that acts before it refuses panics. A new method is
// covered without a change here.
func TestServicesRefuseAMissingCaller(t *testing.T) {
	s := tenancy.New(tenancy.Deps{Cluster: &cluster.Cluster{}})
	checkRefusals(t, s)
	checkRefusals(t, tenancy.NewEvents(s, nil))
	checkRefusals(t, s.Webhooks(nil))
	checkRefusals(t, s.Follows(nil))
	checkRefusals(t, &follow.Service{})
	checkRefusals(t, &mirror.Publisher{}, "Lead")
	checkRefusals(t, &content.Reader{}, "Prefetch") // it has no result; see TestPrefetchNeedsACaller
	checkRefusals(t, &overview.Service{}, "Run")
	// AddByURL and ServeRelayed take the caller from the request; Reserved is the adder's accounting.
	checkRefusals(t, &upload.Service{}, "Run", "AddByURL", "ServeRelayed", "Reserved")
}

// checkRefusals calls every method that takes a context or a request, apart from those in except.
func checkRefusals[S any](t *testing.T, service S, except ...string) {
	ctx, request := reflect.TypeFor[context.Context](), reflect.TypeFor[*http.Request]()
	samples := map[reflect.Type]reflect.Value{
		ctx:                                    reflect.ValueOf(t.Context()),
		request:                                reflect.ValueOf(httptest.NewRequest("POST", "/", nil)),
		reflect.TypeFor[http.ResponseWriter](): reflect.ValueOf(httptest.NewRecorder()),
		reflect.TypeFor[iter.Seq[api.BulkLine]](): reflect.ValueOf(slices.Values([]api.BulkLine{{Line: 1}})),
	}
	value := reflect.ValueOf(service)
	for i := range value.NumMethod() {
		method, name := value.Method(i), value.Type().Method(i).Name
		args, hasContext := make([]reflect.Value, method.Type().NumIn()), false
		for j := range args {
			in := method.Type().In(j)
			if args[j] = samples[in]; !args[j].IsValid() {
				args[j] = reflect.Zero(in)
			}
			hasContext = hasContext || in == ctx || in == request
		}
		if !hasContext || slices.Contains(except, name) {
			continue
		}
		t.Run(value.Type().String()+"."+name, func(t *testing.T) {
			defer func() {
				if cause := recover(); cause != nil {
					t.Errorf("it acted without a caller: %v", cause)
				}
			}()
			if out := method.Call(args); len(out) > 0 && !isRefusal(out[len(out)-1]) {
				t.Errorf("it returned %v", out[len(out)-1])
			}
		})
	}
}

// isRefusal reports whether a method's last result is a refusal, or begins with one. A result that
// cannot carry an error must be empty.
func isRefusal(result reflect.Value) bool {
	switch kind := result.Type(); {
	case kind.Implements(reflect.TypeFor[error]()):
		return !result.IsNil() && slices.Contains([]api.Code{api.CodeUnauthorized, api.CodeForbidden}, api.CodeOf(result.Interface().(error)))
	case kind.Kind() != reflect.Func:
		return result.IsZero()
	case kind.CanSeq2():
		for _, err := range result.Seq2() {
			return isRefusal(err)
		}
	default:
		for line := range result.Seq() {
			return isRefusal(line.FieldByName("Err"))
		}
	}
	return false
}
