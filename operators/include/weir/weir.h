#pragma once

// One include for the common case: the embedded log and its clients, the stream DSL, session
// handlers and the built-in serdes. Link weir::weir. The JSON and protobuf
// serdes and the test driver have their own headers.

#include <weir/log/consumer.h>
#include <weir/log/embedded_log.h>
#include <weir/log/producer.h>
#include <weir/log/sender.h>
#include <weir/log/shared_log.h>
#include <weir/operators/app.h>
#include <weir/operators/lanes.h>
#include <weir/operators/processor.h>
#include <weir/operators/read_only_timed_store.h>
#include <weir/operators/session.h>
#include <weir/operators/stream_builder.h>
#include <weir/runtime/session_settings.h>
#include <weir/state/aggregate_serde.h>
#include <weir/state/field_codec.h>
