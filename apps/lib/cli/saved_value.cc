#include "apps/lib/cli/saved_value.h"

#include "apps/lib/cli/topic_reader.h"

#include <weir/runtime/internal/topic_adoption.h>

namespace weir::cli {

Result<SavedValue> SavedValue::open(Backend& log, log::Producer& producer, std::string topic,
                                    std::string key) {
  WEIR_TRY(internal::create_or_adopt_topic(
      log.admin(),
      {topic,
       1,
       {{"cleanup.policy", "compact"}, {"segment.bytes", "1048576"}, {"weir.ordered", "true"}}},
      internal::Adoption::kCorrect));
  return SavedValue(log, producer, std::move(topic), std::move(key));
}

Status SavedValue::load() {
  WEIR_TRY_ASSIGN(const auto reader, TopicReader::open(*log_, topic_));
  return reader->update_to_end([this](const RecordView& record) {
    if (record.key.view_or_empty() == key_) {
      value_ = record.value.view_or_empty();
    }
    return Status();
  });
}

Status SavedValue::save(std::string value) {
  if (value == value_) {
    return {};
  }
  log::ProducerRecord record;
  record.topic = topic_;
  record.key = ByteView(key_);
  record.value = ByteView(value);
  WEIR_TRY(producer_->send_sync(record).status());
  value_ = std::move(value);
  return {};
}

}  // namespace weir::cli
