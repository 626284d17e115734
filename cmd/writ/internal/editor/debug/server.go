// Package debug serves the Debug Adapter Protocol for Jsonnet programs and tests.
// The program runs in this process, not in a worker.
package debug

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/google/go-dap"

	"github.com/writ-dev/writ/render/project"
)

// thread is the identifier of the one thread.
const thread = 1

// server is one debugging session.
type server struct {
	config  project.Config
	control *controller
	// launch is set by the request of that name. The program starts once it is set and
	// the client has configured its breakpoints.
	launch       *launch
	isConfigured bool
	running      sync.WaitGroup
	// first is the number of the client's first line and column.
	firstLine, firstColumn int

	mu       sync.Mutex // guards out and sequence
	out      io.Writer
	sequence int
}

// Serve answers one client until it disconnects or ctx ends. c has the defaults for a
// launch request.
func Serve(ctx context.Context, in io.Reader, out io.Writer, c project.Config) error {
	ctx, cancel := context.WithCancel(ctx)
	s := &server{config: c, out: out, firstLine: 1, firstColumn: 1}
	s.control = newController(ctx, s.reportStop)
	defer s.running.Wait()
	defer cancel()
	messages, failed := make(chan []byte), make(chan error, 1)
	go func() { // ends with the input, or with the process
		for reader := bufio.NewReader(in); ; {
			message, err := dap.ReadBaseMessage(reader)
			if err != nil {
				failed <- err
				return
			}
			select {
			case messages <- message:
			case <-ctx.Done():
				return
			}
		}
	}()
	for {
		select {
		case message := <-messages:
			if !s.handle(ctx, message) {
				return nil
			}
		case err := <-failed:
			if errors.Is(err, io.EOF) {
				return nil
			}
			return fmt.Errorf("read a debugger request: %w", err)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// send ignores errors: a client that is gone ends the input.
func (s *server) send(header *dap.ProtocolMessage, message dap.Message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sequence++
	header.Seq = s.sequence
	_ = dap.WriteProtocolMessage(s.out, message)
}

func (s *server) emit(name string, message dap.EventMessage) {
	event := message.GetEvent()
	event.Type, event.Event = "event", name
	s.send(&event.ProtocolMessage, message)
}

func (s *server) print(category, text string) {
	s.emit("output", &dap.OutputEvent{Body: dap.OutputEventBody{Category: category, Output: text}})
}

func (s *server) reportStop(reason, text string) {
	s.emit("stopped", &dap.StoppedEvent{Body: dap.StoppedEventBody{Reason: reason, Text: text, Description: text, ThreadId: thread, AllThreadsStopped: true}})
}

// handle answers a message, and reports whether the session goes on.
func (s *server) handle(ctx context.Context, encoded []byte) bool {
	var header dap.Request
	if json.Unmarshal(encoded, &header) != nil || header.Type != "request" {
		s.print("important", "writ: ignored a message that is not a request\n")
		return true
	}
	request, err := dap.DecodeProtocolMessage(encoded)
	var message dap.ResponseMessage
	var then func()
	if err == nil {
		message, then, err = s.answer(ctx, request, encoded)
	}
	if err != nil {
		// The format would read braces as variables.
		message = &dap.ErrorResponse{Message: err.Error(), Body: dap.ErrorResponseBody{Error: &dap.ErrorMessage{
			Format: "{message}", Variables: map[string]string{"message": err.Error()}, ShowUser: header.Command == "launch",
		}}}
	}
	response := message.GetResponse()
	response.Type, response.Command, response.RequestSeq, response.Success = "response", header.Command, header.Seq, err == nil
	s.send(&response.ProtocolMessage, message)
	if then != nil && err == nil {
		then()
	}
	return header.Command != "disconnect"
}

// answer returns the response, and what must happen only after it is sent.
func (s *server) answer(ctx context.Context, request dap.Message, encoded []byte) (_ dap.ResponseMessage, then func(), err error) {
	start := func() { s.startIfReady(ctx) }
	switch r := request.(type) {
	case *dap.InitializeRequest:
		return s.initialize(encoded), func() { s.emit("initialized", &dap.InitializedEvent{}) }, nil
	case *dap.LaunchRequest:
		if s.launch != nil {
			return nil, nil, errors.New("a program is launched already")
		}
		s.launch, err = parseLaunch(r.Arguments, s.config)
		return &dap.LaunchResponse{}, start, err
	case *dap.ConfigurationDoneRequest:
		if s.isConfigured {
			start = nil
		}
		s.isConfigured = true
		return &dap.ConfigurationDoneResponse{}, start, nil
	case *dap.SetBreakpointsRequest:
		return s.setBreakpoints(r.Arguments), nil, nil
	case *dap.SetExceptionBreakpointsRequest:
		s.control.stopOnErrors(len(r.Arguments.Filters) > 0)
		return &dap.SetExceptionBreakpointsResponse{}, nil, nil
	case *dap.ThreadsRequest:
		return &dap.ThreadsResponse{Body: dap.ThreadsResponseBody{Threads: []dap.Thread{{Id: thread, Name: "Jsonnet"}}}}, nil, nil
	case *dap.ContinueRequest:
		return s.resume(&dap.ContinueResponse{Body: dap.ContinueResponseBody{AllThreadsContinued: true}}, run)
	case *dap.NextRequest:
		return s.resume(&dap.NextResponse{}, stepOver)
	case *dap.StepInRequest:
		return s.resume(&dap.StepInResponse{}, stepIn)
	case *dap.StepOutRequest:
		return s.resume(&dap.StepOutResponse{}, stepOut)
	case *dap.PauseRequest:
		return &dap.PauseResponse{}, func() { s.control.requestPause("pause") }, nil
	case *dap.DisconnectRequest:
		return &dap.DisconnectResponse{}, nil, nil
	case *dap.StackTraceRequest, *dap.ScopesRequest, *dap.VariablesRequest, *dap.EvaluateRequest:
		response, err := s.inspect(request)
		return response, nil, err
	}
	return nil, nil, errors.New("the request is not supported")
}

func (s *server) initialize(encoded []byte) *dap.InitializeResponse {
	// Both default to true, which go-dap's type cannot tell.
	var r struct {
		Arguments struct{ LinesStartAt1, ColumnsStartAt1 *bool }
	}
	_ = json.Unmarshal(encoded, &r) // it was decoded before
	if a := r.Arguments; a.LinesStartAt1 != nil && !*a.LinesStartAt1 {
		s.firstLine = 0
	}
	if a := r.Arguments; a.ColumnsStartAt1 != nil && !*a.ColumnsStartAt1 {
		s.firstColumn = 0
	}
	return &dap.InitializeResponse{Body: dap.Capabilities{
		SupportsConfigurationDoneRequest: true, SupportsConditionalBreakpoints: true, SupportsEvaluateForHovers: true,
		ExceptionBreakpointFilters: []dap.ExceptionBreakpointsFilter{{Filter: "error", Label: "Errors", Default: true}},
	}}
}

func (s *server) resume(response dap.ResponseMessage, how motion) (dap.ResponseMessage, func(), error) {
	_, err := s.control.findStop()
	return response, func() { s.control.resume(how) }, err
}

func (s *server) startIfReady(ctx context.Context) {
	if s.launch == nil || !s.isConfigured {
		return
	}
	if s.launch.StopOnEntry {
		s.control.requestPause("entry")
	}
	s.running.Go(func() {
		code := s.launch.run(ctx, s.control, s.print)
		if ctx.Err() == nil {
			s.emit("exited", &dap.ExitedEvent{Body: dap.ExitedEventBody{ExitCode: code}})
			s.emit("terminated", &dap.TerminatedEvent{})
		}
	})
}
