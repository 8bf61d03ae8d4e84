#include <weir/state/topic_serde.h>

namespace weir::internal {
namespace {

// An id that differs from the input's was set by the program for these bytes.
bool is_stale_schema_id(std::string_view name, HeadersView given, const RecordView* input,
                        NullableBytes RecordView::* field, const WrittenField& written) {
  const std::optional<NullableBytes> id = given.last(name);
  return id.has_value() && (written.has_context_serde || input == nullptr ||
                            (input->*field != written.bytes && input->headers.last(name) == id));
}

}  // namespace

const SerdeEnvironment& environment_or_empty(const SerdeEnvironment* environment) {
  static const auto& empty = *new SerdeEnvironment();  // outlives a static App
  return environment != nullptr ? *environment : empty;
}

SerdeContexts::SerdeContexts(const SerdeEnvironment* environment)
    : environment_(&environment_or_empty(environment)) {}

SerdeContext& SerdeContexts::find(std::string_view topic, RecordSide side, const void* type) {
  const bool is_key = side == RecordSide::kKey;
  for (Entry& entry : entries_) {
    if (entry.type == type && entry.context.is_key == is_key && entry.topic == topic) {
      return entry.context;
    }
  }
  Entry& entry = entries_.emplace_front(Entry{std::string(topic), type});
  entry.context.topic = entry.topic;
  entry.context.is_key = is_key;
  entry.context.environment = environment_;
  return entry.context;
}

HeadersView OutputHeaders::of_result(HeadersView given, const RecordView* input,
                                     const WrittenField& key, const WrittenField& value) {
  if (given.encoded().find("_schema_id") == ByteView::npos) {
    return combine(given, false, false);
  }
  return combine(given, is_stale_schema_id(kKeySchemaIdHeader, given, input, &RecordView::key, key),
                 is_stale_schema_id(kValueSchemaIdHeader, given, input, &RecordView::value, value));
}

HeadersView OutputHeaders::combine(HeadersView given, bool drops_key_id, bool drops_value_id) {
  if (!drops_key_id && !drops_value_id && added_.view().empty()) {
    return given;
  }
  combined_.clear();
  for (const HeaderView& header : given) {
    const bool is_dropped = (drops_key_id && header.name == kKeySchemaIdHeader) ||
                            (drops_value_id && header.name == kValueSchemaIdHeader);
    if (!is_dropped) {
      combined_.add(header.name, header.value);
    }
  }
  for (const HeaderView& header : added_.view()) {
    combined_.add(header.name, header.value);
  }
  return combined_.view();
}

}  // namespace weir::internal
