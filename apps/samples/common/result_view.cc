#include "apps/samples/common/result_view.h"

#include "apps/lib/cli/window_text.h"

namespace weir::cli {

void ResultTable::select(std::optional<std::size_t> top, Format format) {
  top_ = top;
  format_ = format;
}

void ResultTable::clear() {
  lines_ = SortedRows();
  clear_top();
}

Status ResultTable::print(Output& out) {
  if (top_.has_value()) {
    out.write(top_text());
    return {};
  }
  return lines_.drain([&out](ByteView line) {
    out.write(line);
    return !out.broken();
  });
}

Status ResultView::load() {
  table_.clear();
  if (table_.outlives_store()) {
    WEIR_TRY_ASSIGN(const auto output, TopicReader::open(log_, output_topic_));
    WEIR_TRY(output->update_to_end([this](const RecordView& record) { return apply(record); }));
  }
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

Status ResultView::follow() {
  load().ignore("a new application has no store, and starting it reports or repairs a damaged one");
  WEIR_TRY_ASSIGN(output_, TopicReader::open(log_, output_topic_));
  return output_->update_to_end([](const RecordView&) { return Status(); });
}

Result<bool> ResultView::update() {
  if (!output_) {
    return false;
  }
  WEIR_TRY_ASSIGN(const bool changed,
                  output_->update([this](const RecordView& record) { return apply(record); }));
  return !std::exchange(is_drawn_, true) || changed;
}

Status ResultView::apply(const RecordView& output) {
  return output.key.is_null() || output.value.is_null()
             ? Status()
             : table_.update(std::string(output.key.view()), output.value.view());
}

}  // namespace weir::cli
