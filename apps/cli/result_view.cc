#include "apps/cli/result_view.h"

#include "apps/cli/window_text.h"

namespace weir::cli {

Status ResultView::load() {
  table_.clear();
  WEIR_TRY_ASSIGN(const auto reader, StoreReader::open(log_, posix_file_system(), store_));
  Status loaded;
  if (reader->schema().is_timed()) {
    WEIR_TRY(reader->scan_timed({}, [&](const StoreReader::TimedRow& row) {
      const Timestamp end = window_end_ ? window_end_(row.start) : row.end.value_or(kNoTimestamp);
      loaded = table_.load(window_key(row.key, row.start, end), row.value);
      return loaded.ok();
    }));
    return loaded;
  }
  WEIR_TRY(reader->scan({}, std::nullopt, [&](const StoreReader::Row& row) {
    loaded = table_.load(row.key, row.value);
    return loaded.ok();
  }));
  return loaded;
}

Status ResultView::follow(const std::string& output_topic) {
  load().ignore("a new application has no store, and starting it reports or repairs a damaged one");
  WEIR_TRY_ASSIGN(output_, TopicReader::open(log_, output_topic));
  return output_->update_to_end([](const RecordView&) { return Status(); });
}

Result<bool> ResultView::update() {
  if (!output_) {
    return false;
  }
  const auto apply = [this](const RecordView& record) {
    return record.key.is_null() || record.value.is_null()
               ? Status()
               : table_.update(std::string(record.key.view()), record.value.view());
  };
  WEIR_TRY_ASSIGN(const bool changed, output_->update(apply));
  return !std::exchange(is_drawn_, true) || changed;
}

}  // namespace weir::cli
