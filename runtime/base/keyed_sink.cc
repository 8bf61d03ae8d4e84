#include <weir/runtime/internal/keyed_sink.h>

#include <fmt/format.h>

namespace weir::internal {

KeyLayout KeyLayout::of(const TopicDescription& topic) {
  const auto setting = topic.config.find(kKeyHashSetting);
  const std::optional<KeyHash> named =
      setting == topic.config.end() ? std::nullopt : parse_key_hash(setting->second);
  return {topic.partitions, named.value_or(KeyHash::kMurmur2)};
}

Error misplaced_key_error(const TopicPartition& chosen, const KeyLayout& layout, ByteView key) {
  return {Errc::kInvalidRecord,
          fmt::format("{} refuses a record whose key belongs in partition {} of {} ({}={}); send "
                      "it without a partition and with the default partitioner",
                      chosen.to_string(), layout.place(key).value(), layout.partitions,
                      kKeyHashSetting, name_of(layout.hash))};
}

Result<KeyedTopic> KeyedTopic::open(RecordSink& sink, const std::string& name) {
  auto* const keyed = dynamic_cast<KeyedSink*>(&sink);
  WEIR_TRY_ASSIGN(const SinkTopicInfo opened,
                  keyed != nullptr ? keyed->open_keyed(name) : sink.open_topic(name));
  return KeyedTopic(sink, opened);
}

KeyedTopic::KeyedTopic(RecordSink& sink, const SinkTopicInfo& info)
    : sink_(dynamic_cast<KeyedSink*>(&sink)), info_(info) {}

}  // namespace weir::internal
