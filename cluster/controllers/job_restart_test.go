package controllers_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/controllers/internal/job"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/registry"
)

// TestCountsSurviveRestarts ends and deletes pods at random, with a new controller
// for each round, and compares the Job's status with its own tally.
func TestCountsSurviveRestarts(t *testing.T) {
	const completions, limit = 6, 2
	cases := Cases{}
	for seed := range uint64(6) {
		random := rand.New(rand.NewPCG(seed, 0))
		failures, succeeded, failed := map[string]int{}, 0, 0
		disturb := func(ctx context.Context, c *registry.Client, p *corev1.Pod) error {
			ref, index := "Pod/"+p.Name, p.Annotations[batchv1.JobCompletionIndexAnnotation]
			if p.Status.Phase == corev1.PodPending {
				if got := p.Annotations[batchv1.JobIndexFailureCountAnnotation]; got != strconv.Itoa(failures[index]) || failures[index] > limit {
					return fmt.Errorf("pod %s has failure count %s after %d failures", p.Name, got, failures[index])
				}
				code := []int{0, 1, 1, 2}[random.IntN(4)]
				switch code {
				case 0:
					succeeded++
				case 1:
					failures[index]++
					failed++
				}
				if err := Patch(ref, exitStatus(code))(ctx, c); err != nil {
					return err
				}
			}
			if random.IntN(2) == 0 {
				return Delete(ref)(ctx, c)
			}
			return nil
		}
		run := func(ctx context.Context, c *registry.Client) error {
			for range 100 {
				jobs, err := job.New(controller.Env{Client: c})
				if err != nil {
					return err
				}
				running, stop := context.WithTimeout(ctx, time.Duration(1+random.IntN(120))*time.Second)
				_ = jobs.Run(running) // it ends with the context
				stop()
				j, err := controller.Get[batchv1.Job](ctx, c, api.Job.Key("default", "work"))
				if err != nil {
					return err
				}
				if slices.ContainsFunc(j.Status.Conditions, func(c batchv1.JobCondition) bool { return c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed }) {
					ended := succeeded
					for _, n := range failures {
						ended += n / (limit + 1)
					}
					if int(j.Status.Succeeded) != succeeded || int(j.Status.Failed) != failed || ended != completions {
						return fmt.Errorf("status %+v after %d successes and the failures %v", j.Status, succeeded, failures)
					}
					return nil
				}
				pods, err := listPods(ctx, c)
				for _, o := range pods {
					var p *corev1.Pod
					if p, err = api.Decode[corev1.Pod](o); err == nil && random.IntN(3) > 0 {
						err = disturb(ctx, c, p)
					}
					if err != nil {
						break
					}
				}
				if err != nil {
					return err
				}
			}
			return fmt.Errorf("the Job does not finish")
		}
		cases[fmt.Sprint("seed ", seed)] = []Step{
			createJob(fmt.Sprintf(indexed+`completions: %d, parallelism: 3, backoffLimitPerIndex: %d, podFailurePolicy: {rules: [{action: Ignore, onExitCodes: {operator: In, values: [2]}}]}`, completions, limit)),
			run,
		}
	}
	cases.Run(t)
}
