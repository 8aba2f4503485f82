// Command spans writes the files in checker/history/testdata/spans with the OpenTelemetry SDK. Run
// it in its directory, with "go run .".
//
// A client talks to a key-value server through otelhttp, in one process and without a socket. Each
// scenario is written twice: by the stdout exporter, and as OTLP in JSON.
package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strings"

	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/stdout/stdouttrace"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/encoding/protojson"
)

const outputDir = "../../../checker/history/testdata/spans/"

func main() {
	for _, fault := range []string{"healthy", "lost-write", "wrong-mismatch"} {
		if err := write(fault); err != nil {
			log.Fatal(err)
		}
	}
}

func write(fault string) error {
	ctx := context.Background()
	var printed bytes.Buffer
	var exported collector
	stdout, err1 := stdouttrace.New(stdouttrace.WithWriter(&printed))
	exporter, err2 := otlptrace.New(ctx, &exported)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	provider := sdk.NewTracerProvider(sdk.WithSyncer(stdout), sdk.WithBatcher(exporter),
		sdk.WithResource(resource.NewSchemaless(attribute.String("service.name", "kv"))))
	otel.SetTracerProvider(provider)
	otel.SetTextMapPropagator(propagation.TraceContext{})

	s := &server{fault: fault, values: map[string]string{}}
	c := client{otelhttp.NewTransport(network{otelhttp.NewHandler(s, "kv")})}
	_, connect := otel.Tracer("kv").Start(ctx, "connect")
	connect.End()
	c.send(ctx, "GET", "/healthz", "", "")
	c.call("get", "", "")
	c.call("put", "", "a")
	c.call("cas", "a", "b")
	c.call("cas", "a", "c")
	c.call("put", "", "times out")
	c.call("get", "", "")

	return errors.Join(provider.Shutdown(ctx),
		os.WriteFile(outputDir+fault+".stdout.json", printed.Bytes(), 0o666),
		os.WriteFile(outputDir+fault+".otlp.json", exported.Bytes(), 0o666))
}

// A collector keeps what the OTLP exporter sends, one request per line.
type collector struct{ bytes.Buffer }

func (*collector) Start(context.Context) error { return nil }
func (*collector) Stop(context.Context) error  { return nil }

func (c *collector) UploadTraces(_ context.Context, spans []*otlp.ResourceSpans) error {
	text, err := protojson.MarshalOptions{UseEnumNumbers: true}.Marshal(
		&otlp.TracesData{ResourceSpans: spans})
	c.Write(append(text, '\n'))
	return err
}

// A network passes requests to a handler. It drops requests with the value "times out".
type network struct{ http.Handler }

func (n network) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Value") == "times out" {
		return nil, context.DeadlineExceeded
	}
	w := httptest.NewRecorder()
	n.ServeHTTP(w, r.WithContext(context.Background()))
	return w.Result(), nil
}

type client struct{ http.RoundTripper }

func (c client) send(ctx context.Context, method, path, old, value string) (int, string, error) {
	r, _ := http.NewRequestWithContext(ctx, method, "http://kv.example"+path, http.NoBody)
	r.Header.Set("If-Match", old)
	r.Header.Set("Value", value)
	response, err := c.RoundTrip(r)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return response.StatusCode, string(body), err
}

// call runs one operation on the key x in a span. An error is recorded, and the status stays unset.
func (c client) call(op, old, value string) {
	ctx, span := otel.Tracer("kv").Start(context.Background(), op)
	defer span.End()
	method := "PUT"
	if op == "get" {
		method = "GET"
	}
	code, body, err := c.send(ctx, method, "/kv/x", old, value)
	span.RecordError(err)
	if err == nil {
		span.SetAttributes(attribute.Int("http.response.status_code", code))
	}
	describe(span, "x", old, value+body)
}

func describe(span trace.Span, key, old, value string) {
	span.SetAttributes(attribute.String("kv.key", key))
	if old != "" {
		span.SetAttributes(attribute.String("kv.expected", old))
	}
	if value != "" {
		span.SetAttributes(attribute.String("kv.value", value))
	}
}

type server struct {
	fault  string
	values map[string]string
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !strings.HasPrefix(r.URL.Path, "/kv/") {
		return
	}
	key, old, value := path.Base(r.URL.Path), r.Header.Get("If-Match"), r.Header.Get("Value")
	held, found := s.values[key]
	switch {
	case r.Method == "GET" && (!found || s.fault == "lost-write"):
		w.WriteHeader(http.StatusNotFound)
	case r.Method == "GET":
		value = held
		io.WriteString(w, held)
	case old != "" && (old != held || s.fault == "wrong-mismatch"):
		w.WriteHeader(http.StatusPreconditionFailed)
	default:
		s.values[key] = value
	}
	describe(trace.SpanFromContext(r.Context()), key, old, value)
}
