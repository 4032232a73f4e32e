package command

import "context"

type serviceKey struct{}

// OnService returns a context in which [BecomeService] calls hook.
func OnService(ctx context.Context, hook func()) context.Context {
	return context.WithValue(ctx, serviceKey{}, hook)
}

// BecomeService declares that the command must stop in order. From then on, a closed pipe fails
// only the write, and SIGHUP and SIGQUIT cancel the context as SIGTERM does.
func BecomeService(ctx context.Context) {
	if hook, ok := ctx.Value(serviceKey{}).(func()); ok {
		hook()
	}
}
