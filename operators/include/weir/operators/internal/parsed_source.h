#pragma once

#include <weir/operators/internal/timed_source.h>
#include <weir/operators/skip.h>

#include <concepts>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>

// A source of lines of text, which a user's function parses.

namespace weir::internal {

template <class Parse>
using ParseResult = std::invoke_result_t<Parse&, std::string_view>;
template <class Parse>
concept LineParser =
    std::copy_constructible<Parse> && std::invocable<Parse&, std::string_view> &&
    (kIsOptional<ParseResult<Parse>> || ReturnedTraits<ParseResult<Parse>>::kMayFail);
template <LineParser Parse>
using ParsedLine = typename ParseResult<Parse>::value_type;

// Quotes the start of the line. `cause` is null if the parser gave none; kSkip is passed on.
Error rejected_line(std::string_view line, const Error* cause);

// Whichever way the parser fails, the line is an invalid value.
template <class Parse>
Result<ParsedLine<Parse>> parse_line(Parse& parse, std::string_view line) {
  try {
    ParseResult<Parse> parsed = std::invoke(parse, line);
    if constexpr (kIsOptional<ParseResult<Parse>>) {
      if (!parsed.has_value()) {
        return rejected_line(line, nullptr);
      }
    } else if (!parsed.ok()) {
      return rejected_line(line, &parsed.error());
    }
    return std::move(*parsed);
  } catch (...) {
    const Error thrown = current_function_error();
    return rejected_line(line, &thrown);
  }
}

// Reads one input topic. It never offers the bytes of a record to other nodes, because they are not
// those of the value that it emits.
template <class K, class Parse>
class ParsedSourceReader final : public SourceEntry {
  using V = ParsedLine<Parse>;

 public:
  ParsedSourceReader(const NodeSite& site, const Emitter<K, V>& emitter, const SourceInput& input,
                     Parse parse)
      : site_(site),
        emitter_(emitter),
        extractor_(input.extractor),
        parse_(std::move(parse)),
        contexts_(site.task.serdes()),
        key_context_(input.is_internal ? nullptr : contexts_.of<K>(input.topic, RecordSide::kKey)) {
  }

  Status extract_time(const RecordView& record, const RecordContext& context,
                      ExactTime& time) override {
    if (record.value.is_null()) {
      return {};
    }
    Result<V> value = parse_line(parse_, record.value.view());
    if (value.ok()) {  // consume() reports the others
      time = extractor_.time_of(nullptr, &*value, context);
    }
    if (SourceField<Result<V>>* const kept = parsed_.next(record.value.size())) {
      kept->assign(std::move(value));
      parsed_.keep(record.offset);
    }
    return {};
  }
  void forget_records() override { parsed_.clear(); }

  void consume(std::span<const RecordView> records, Flow& flow, std::size_t& progress) override {
    for (progress = 0; progress < records.size() && !site_.task.stops_before(progress);
         ++progress) {
      consume_one(records[progress], flow);
    }
  }

 private:
  void consume_one(const RecordView& record, Flow& flow) {
    begin_record(record, flow);
    flow.key_bytes = record.key;
    flow.has_key_bytes = key_context_ == nullptr;
    const bool has_key = kIsOptional<K> || !record.key.is_null();
    const auto read_key = [&] {
      return key_.read(record.key, with_headers(key_context_, record.headers));
    };
    if (has_key && !site_.read(flow, "key", read_key)) {
      return;
    }
    const K* const key = has_key ? &key_.get() : nullptr;
    if (record.value.is_null()) {
      site_.pass_or_drop_tombstone(plain_key(key), flow);
    } else if (const SourceField<Result<V>>* const kept = parsed_.take(record.offset)) {
      forward(key, kept->get(), flow);
    } else {
      forward(key, parse_line(parse_, record.value.view()), flow);
    }
  }
  void forward(const K* key, const Result<V>& value, Flow& flow) {
    if (!value.ok() && is_skipped_line(value.error())) {
      return;
    }
    if (site_.read(flow, "value", [&] { return value.status(); })) {
      emitter_.forward(key, *value, flow);
    }
  }

  NodeSite site_;
  const Emitter<K, V>& emitter_;
  TimestampExtractor extractor_;
  Parse parse_;
  SerdeContexts contexts_;
  SerdeContext* key_context_;
  SourceField<K> key_;
  DecodedValues<Result<V>> parsed_;
};

template <class K, class Parse, class F>
class ParsedSourceFactory final : public NodeFactory {
  using V = ParsedLine<Parse>;

 public:
  ParsedSourceFactory(Parse parse, F time_of)
      : parse_(std::move(parse)), time_of_(std::move(time_of)) {}

  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    auto node = make_node<Source>(NodeSite{wiring.task(), slot.name}, parse_);
    wiring.set_emitter(slot.id, node->emitter());
    wiring.set_source(slot.id, *node);
    return node;
  }

  TimestampExtractor timestamp_extractor() const override {
    return {.time_of = [time_of = time_of_](const void* /*key*/, const void* value,
                                            const RecordContext& /*context*/) mutable {
      return internal::to_exact_time(invoke_users(time_of, *static_cast<const V*>(value)));
    }};
  }

  RecordProbe probe() const {
    return [parse = parse_, time_of = time_of_](
               const RecordView& record, const TopicPartition& /*partition*/,
               const SerdeEnvironment* /*serdes*/) mutable -> Result<ExactTime> {
      WEIR_TRY_ASSIGN(const V value, parse_line(parse, record.value.view()));
      try {
        return internal::to_exact_time(invoke_users(time_of, value));
      } catch (...) {
        return current_function_error();
      }
    };
  }

 private:
  class Source final : public EmittingNode<K, V>, public SourceEntry {
   public:
    Source(const NodeSite& site, Parse parse) : site_(site), parse_(std::move(parse)) {}

    std::unique_ptr<SourceEntry> open_input(const SourceInput& input) override {
      return std::make_unique<ParsedSourceReader<K, Parse>>(site_, this->emitter_, input, parse_);
    }
    // Records go to the entries that open_input() returns.
    void consume(std::span<const RecordView> /*records*/, Flow& /*flow*/,
                 std::size_t& /*progress*/) override {
      WEIR_ASSERT(false);
    }

   private:
    NodeSite site_;
    Parse parse_;
  };

  Parse parse_;
  F time_of_;
};

}  // namespace weir::internal
