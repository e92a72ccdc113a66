"""What a node sends is read with OpenTelemetry's own messages and gRPC services."""

import concurrent.futures
import http.server
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator

import grpc
import pytest
from opentelemetry.proto.collector.metrics.v1 import metrics_service_pb2, metrics_service_pb2_grpc
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2, trace_service_pb2_grpc

from events import await_accounts
from groups import make
from metrics import Scrape
from node import START_SECONDS, Node, wait_until

TRACE, PARENT = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
TRACED = {"traceparent": f"00-{TRACE}-{PARENT}-01"}
REQUESTS = {"/v1/metrics": metrics_service_pb2.ExportMetricsServiceRequest,
            "/v1/traces": trace_service_pb2.ExportTraceServiceRequest}


def attributes(message: object) -> dict:
    return {each.key: getattr(each.value, each.value.WhichOneof("value")) for each in message.attributes}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        assert self.headers["Content-Type"] == "application/x-protobuf"
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.take(REQUESTS[self.path].FromString(body), self.headers)
        self.send_response(200)
        self.end_headers()


class Collector(http.server.HTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.metrics, self.resource, self.spans, self.key = {}, {}, [], None
        self.grpc = grpc.server(concurrent.futures.ThreadPoolExecutor(1))
        metrics_service_pb2_grpc.add_MetricsServiceServicer_to_server(self, self.grpc)
        trace_service_pb2_grpc.add_TraceServiceServicer_to_server(self, self.grpc)
        self.ports = {"grpc": self.grpc.add_insecure_port("127.0.0.1:0"), "http/protobuf": self.server_port}

    def take(self, request: object, headers: dict) -> object:
        self.key = headers.get("api-key")
        if hasattr(request, "resource_spans"):
            self.spans += request.resource_spans[0].scope_spans[0].spans
            return trace_service_pb2.ExportTraceServiceResponse()
        self.resource = attributes(request.resource_metrics[0].resource)
        self.metrics = {each.name: each for each in request.resource_metrics[0].scope_metrics[0].metrics}
        return metrics_service_pb2.ExportMetricsServiceResponse()

    def Export(self, request: object, context: grpc.ServicerContext) -> object:
        return self.take(request, dict(context.invocation_metadata()))


@pytest.fixture(name="collector")
def a_collector() -> Iterator[Collector]:
    with Collector() as made:
        made.grpc.start()
        threading.Thread(target=made.serve_forever, args=[0.05]).start()
        yield made
        made.shutdown()
        made.grpc.stop(0)


@pytest.fixture(name="node", params=["grpc", "http/protobuf"])
def an_exporting_node(request: pytest.FixtureRequest, collector: Collector, node_factory: Callable,
                      monkeypatch: pytest.MonkeyPatch) -> Node:
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", f"http://127.0.0.1:{collector.ports[request.param]}/")
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_PROTOCOL", request.param)
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_HEADERS", "broken, api-key = a%20b%0D%0A=")
    monkeypatch.setenv("OTEL_RESOURCE_ATTRIBUTES", "service.name=orders,zone=a")
    node = node_factory(otlp_seconds=1, workers=2)
    await_accounts(node)
    return node


def test_metrics_are_those_of_a_scrape(node: Node, collector: Collector) -> None:
    stream = 'a "b", {c}=é'
    for _ in range(3):
        node.append(stream, {})
    make(node, stream)
    wait_until(lambda: "rill_group_lag_messages" in collector.metrics, START_SECONDS, "the group is exported")
    earlier = collector.metrics
    wait_until(lambda: collector.metrics is not earlier, START_SECONDS, "an export has begun after all that")
    metrics = collector.metrics
    lag, = metrics["rill_group_lag_messages"].gauge.data_points
    assert (attributes(lag), lag.as_double) == ({"stream": stream, "group": "billing"}, 3)
    written = metrics["rill_append_seconds"].histogram.data_points[0]
    assert attributes(written) == {"protocol": "http", "result": "written"}
    assert written.count == sum(written.bucket_counts) == 3
    assert len(written.bucket_counts) == len(written.explicit_bounds) + 1
    counter = metrics["rill_appends_total"].sum
    assert (counter.is_monotonic, counter.aggregation_temporality) == (True, 2)
    assert {name for name in Scrape(node).names if not name.endswith(("_bucket", "_sum", "_count"))} <= set(metrics)
    assert collector.resource.items() >= {"service.name": "orders", "zone": "a", "service.instance.id": node.base}.items()
    assert collector.key == "a b="
    assert " otlp: " not in node.output


def test_only_sampled_requests_get_a_span(node: Node, collector: Collector) -> None:
    for headers in {}, {"traceparent": f"00-{TRACE}-{PARENT}-00"}, TRACED:
        node.append("private", {}, headers=headers)
    subprocess.run(["curl", "-s", "--http2-prior-knowledge", "-HContent-Type: application/grpc", "-HTE: trailers",
                    f"-Htraceparent: {TRACED['traceparent']}", "--data-binary", "@-",
                    f"{node.base}/event_store.client.operations.Operations/Shutdown"], input=bytes(5), check=True)
    node.stop()
    posted, called = sorted(collector.spans, key=lambda span: span.name)
    assert (posted.name, attributes(posted)["http.response.status_code"]) == ("POST /streams/*", 201)
    assert attributes(called).items() >= {"rpc.method": "Shutdown", "rpc.grpc.status_code": 7}.items()
    for span in posted, called:
        assert (span.trace_id.hex(), span.parent_span_id.hex(), span.kind) == (TRACE, PARENT, span.SPAN_KIND_SERVER)
        assert "private" not in str(span)


def test_a_silent_collector_is_reported_while_appends_go_on(node_factory: Callable) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        node = node_factory(otlp_endpoint=f"http://127.0.0.1:{silent.getsockname()[1]}", otlp_seconds=0)

        def is_reported() -> bool:
            assert node.append("orders", {}, headers=TRACED).status == 201
            return "otlp: cannot send spans" in node.output

        wait_until(is_reported, START_SECONDS, "the log names the collector")
