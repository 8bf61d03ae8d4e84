#include "operators/task/dead_letter_sink.h"

#include <weir/runtime/internal/keyed_sink.h>

#include <fmt/format.h>

#include <utility>

namespace weir::internal {

Result<std::unique_ptr<SinkBuffer>> DeadLetterSink::open_buffer(RecordSink& sink) const {
  WEIR_TRY_ASSIGN(const KeyedTopic topic, KeyedTopic::open(sink, options_.topic));
  return std::make_unique<SinkBuffer>(sink, options_.topic, topic.info(), task_,
                                      options_.records_max);
}

Status DeadLetterSink::open() {
  WEIR_TRY_ASSIGN(letters_, open_buffer(*options_.sink));
  if (options_.fatal_sink != nullptr) {
    WEIR_TRY_ASSIGN(fatal_letters_, open_buffer(*options_.fatal_sink));
  }
  return {};
}

bool DeadLetterSink::create_and_open() {
  Status opened = options_.create_topic();
  if (opened.ok()) {
    opened = open();
    // Some broker has yet to learn of the new topic.
    if (!opened.ok() && opened.error().code() == Errc::kUnknownTopic) {
      opened = Error(Errc::kUnavailable, opened.error().message());
    }
  }
  if (!opened.ok()) {
    task_.fail(std::move(opened).error().with_context(fmt::format(
                   "a record must be set aside in dead-letter topic '{}' (create that topic, or "
                   "name another one with errors.dead.letter.queue.topic.name)",
                   options_.topic)),
               FailureKind::kInfrastructure);
    return false;
  }
  return true;
}

// Records that an operator has held are each read into the same RecordView, and can share an offset.
bool DeadLetterSink::repeats_last(const Flow& flow) {
  if (flow.source == nullptr) {
    return false;
  }
  const ByteView key = flow.source->key.view_or_empty();
  const ByteView value = flow.source->value.view_or_empty();
  const bool is_same = flow.record.offset == last_.offset && flow.source == last_.record &&
                       flow.source->timestamp == last_.timestamp && key == last_.key &&
                       value == last_.value;
  last_ = {flow.source, flow.record.offset, flow.source->timestamp, std::string(key),
           std::string(value)};
  return is_same;
}

Headers DeadLetterSink::headers_of(const LetterCause& cause, const Flow& flow) const {
  const TaskPlace& place = task_.place();
  Headers headers(flow.source != nullptr ? flow.source->headers : HeadersView());
  headers.add("__streams.errors.exception", cause.exception);
  headers.add("__streams.errors.message", cause.message);
  headers.add("__streams.errors.stacktrace",
              ByteView(fmt::format("{}: {}", cause.exception, cause.message)));
  headers.add("__streams.errors.topic",
              flow.record.topic.empty()
                  ? NullableBytes()
                  : NullableBytes(renamed_topic(place.plan, flow.record.topic)));
  headers.add("__streams.errors.partition",
              ByteView(std::to_string(flow.record.partition.value())));
  headers.add("__streams.errors.offset", ByteView(std::to_string(flow.record.offset.value())));
  if (!cause.reason.empty()) {
    headers.add(kTaskLetterReason, cause.reason);
  }
  if (!place.group.empty()) {
    headers.add(kTaskLetterGroup, place.group);
    if (cause.stops_task) {
      headers.add(kTaskLetterStopped, ByteView("true"));
    }
  }
  return headers;
}

void DeadLetterSink::write(const LetterCause& cause, const Flow& flow) {
  const bool is_default = static_cast<bool>(options_.create_topic);
  if ((is_default && cause.stops_task) || (!cause.reason.empty() && repeats_last(flow)) ||
      (letters_ == nullptr && !create_and_open())) {
    return;
  }
  const RecordView none{.timestamp = flow.record.timestamp};
  const RecordView& record = flow.source != nullptr ? *flow.source : none;
  Headers headers = headers_of(cause, flow);
  if (is_default) {  // that topic has the times of the writes
    headers.add(kLetterTimestamp, ByteView(std::to_string(record.timestamp)));
  }
  SinkBuffer& letters = cause.stops_task && fatal_letters_ != nullptr ? *fatal_letters_ : *letters_;
  std::string& out = letters.bytes();
  SinkMark mark{.begin = out.size(),
                .key_is_null = record.key.is_null(),
                .value_is_null = record.value.is_null()};
  out.append(record.key.view_or_empty());
  mark.key_end = out.size();
  out.append(record.value.view_or_empty());
  letters.add(mark, record.timestamp, headers.view(), flow);
  if (cause.stops_task) {
    letters.flush();  // nothing else will: the task stops here
  }
}

void DeadLetterSink::flush() {
  if (letters_ != nullptr) {
    letters_->flush();
  }
}

}  // namespace weir::internal
