#pragma once

#include <weir/log/consumer.h>
#include <weir/log/embedded_log.h>
#include <weir/log/producer.h>
#include <weir/log/sender.h>
#include <weir/log/shared_log.h>
#include <weir/operators/app.h>
#include <weir/operators/lanes.h>
#include <weir/operators/parse_time.h>
#include <weir/operators/processor.h>
#include <weir/operators/read_only_timed_store.h>
#include <weir/operators/session.h>
#include <weir/operators/stream_builder.h>
#include <weir/runtime/session_settings.h>
#include <weir/state/aggregate_serde.h>
#include <weir/state/decimal.h>
#include <weir/state/epoch.h>
#include <weir/state/field_codec.h>

/// @file
/// The main header: the embedded log and its clients, the stream DSL, session handlers and the
/// built-in serdes.
///
/// @mainpage Weir C++ API
///
/// Weir is ordered, stateful stream processing for C++23 with a Kafka-format log. Include
/// `<weir/weir.h>` and link `weir::weir`. Start with these ten types:
///
/// - `weir::Topic` names a topic and the types of its keys and values.
/// - `weir::StreamBuilder` defines a pipeline and builds its topology.
/// - `weir::Stream` is a sequence of records, with operators to filter, map, join and group them.
/// - `weir::Table` holds the current value of each key, such as the result of an aggregation.
/// - `weir::KvStore` names a state store and the types of its entries.
/// - `weir::App` runs a topology and answers queries on its stores.
/// - `weir::log::EmbeddedLog` is a durable log in a local directory, inside your process.
/// - `weir::log::Producer` writes records to a log.
/// - `weir::log::Consumer` reads records from a log.
/// - `weir::Result` holds a value or an error. Weir reports errors as values.
///
/// @code
/// constexpr weir::Topic<std::string, std::string> kVisits{"visits"};  // user -> page
/// constexpr weir::Topic<std::string, std::int64_t> kPageViews{"page-views"};
/// constexpr weir::KvStore<std::string, std::int64_t> kViews{"views"};
///
/// weir::StreamBuilder builder;
/// builder.from(kVisits)
///     .group_by([](const std::string& page) { return page; })
///     .count(kViews)
///     .to_stream()
///     .to(kPageViews);
/// weir::Topology topology = std::move(builder).build();
/// @endcode
///
/// For more, see `weir::Serde` (serializing your own types), `weir::TimeWindows` (windows),
/// `weir::Processor` (custom operators), `weir::Lanes` and `weir::SessionProcessor` (processing
/// keys concurrently), and `weir::log::SharedLog` (using a log from several processes).
///
/// JSON (`<weir/state/json_serde.h>`), Protobuf (`<weir/state/protobuf_serde.h>`) and
/// `weir::testing::TopologyTestDriver` have their own headers. The manual is in the `docs`
/// directory of the source tree.
