#include "apps/lib/main/record_order.h"

#include "apps/lib/input/object_splitter.h"
#include "apps/lib/main/row_fields.h"

#include <weir/runtime/json_text.h>
#include <weir/state/internal/type_layout.h>
#include <weir/state/json_document.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <utility>

namespace weir::main_program {
namespace {

// The nearest double, and the distance of a large integer from it.
void append_number_rank(std::string& rank, const nlohmann::json& number) {
  const double nearest = number.get<double>() + 0.0;  // turns -0 into 0
  const auto bits = std::bit_cast<std::uint64_t>(nearest);
  append_unsigned(rank, (bits & kSignBit) != 0 ? ~bits : bits | kSignBit);
  append_signed_rank(rank, static_cast<std::int64_t>(number.get<long double>() - nearest));
}

// The bytes compare as nlohmann::json does: by type, numbers by value, and containers by element.
// NOLINTNEXTLINE(misc-no-recursion): parse_json_document() limits the depth.
void append_json_rank(std::string& rank, const nlohmann::json& value) {
  if (value.is_null()) {
    rank += '1';
  } else if (value.is_boolean()) {
    rank += value.get<bool>() ? "21" : "20";
  } else if (value.is_number()) {
    append_number_rank(rank += '3', value);
  } else if (value.is_string()) {
    cli::append_sort_field(rank += '6', value.get_ref<const std::string&>());
  } else {
    rank += value.is_object() ? '4' : '5';
    for (auto element = value.begin(); element != value.end(); ++element) {
      if (value.is_object()) {
        cli::append_sort_field(rank += '1', element.key());
      }
      append_json_rank(rank, *element);
    }
    rank += '0';
  }
}

void append_key_rank(std::string& rank, std::string_view layout, NullableBytes bytes) {
  if (layout == "string" && !bytes.is_null() && is_utf8(bytes.view())) {
    cli::append_sort_field(rank += '6', bytes.view());
    return;
  }
  const std::string json = bytes.is_null() ? "null" : state::value_json(layout, bytes.view());
  const std::vector<std::string_view> strings = plain_strings(json);
  if (strings.empty()) {
    const Result<nlohmann::json> key = internal::parse_json_document(json);
    append_json_rank(rank, key.ok() ? *key : nlohmann::json());
    return;
  }
  const bool is_array = json.starts_with('[');
  rank += is_array ? "5" : "";
  for (const std::string_view text : strings) {
    cli::append_sort_field(rank += '6', text);
  }
  rank += is_array ? "0" : "";
}

void append_result_key_rank(std::string& rank, std::string_view key_layout, NullableBytes key) {
  const auto layout = state::WindowedLayout::of(key_layout);
  if (const auto window = layout ? layout->split(key.view_or_empty()) : std::nullopt) {
    append_key_rank(rank, layout->key, window->key);
    append_signed_rank(rank, window->start);
    append_signed_rank(rank, window->end.value_or(0));
  } else {
    append_key_rank(rank, key_layout, key);
  }
}

void append_result(std::string& row, const RecordView& record) {
  append_nullable_field(row, record.key);
  append_nullable_field(row, record.value);
  append_unsigned(row, static_cast<std::uint64_t>(record.timestamp));
}

RecordView view_result(ByteView row) {
  RecordView record;
  record.key = take_nullable_field(row);
  record.value = take_nullable_field(row);
  record.timestamp = static_cast<Timestamp>(take_unsigned(row));
  return record;
}

// Reads a partition record by record.
class ResultCursor {
 public:
  explicit ResultCursor(Spool& records) : records_(&records) {
    block_.next_offset = records.start();
  }

  bool is_at_end() const { return index_ == block_.records.size(); }
  const RecordView& record() const { return block_.records[index_]; }
  // False if the next record has or may have the same timestamp.
  bool ends_its_time() const {
    return index_ + 1 < block_.records.size() &&
           block_.records[index_ + 1].timestamp != record().timestamp;
  }
  // Moves to the first or the next record.
  Status advance() {
    if (++index_ < block_.records.size()) {
      return {};
    }
    index_ = 0;
    block_.records.clear();
    return block_.next_offset < records_->end()
               ? records_->read(block_.next_offset, block_).status()
               : Status();
  }

 private:
  Spool* records_;
  RecordBlock block_;
  std::size_t index_ = 0;
};

// Finds the cursors that are at the smallest timestamp.
void find_earliest(std::vector<ResultCursor>& cursors, std::vector<ResultCursor*>& earliest) {
  earliest.clear();
  Timestamp time = INT64_MAX;
  for (ResultCursor& cursor : cursors) {
    if (!cursor.is_at_end() && cursor.record().timestamp <= time) {
      if (std::exchange(time, cursor.record().timestamp) != cursor.record().timestamp) {
        earliest.clear();
      }
      earliest.push_back(&cursor);
    }
  }
}

}  // namespace

std::vector<std::string_view> plain_strings(std::string_view json) {
  if (json.starts_with('[') && json.ends_with(']')) {
    json = json.substr(1, json.size() - 2);
  }
  std::vector<std::string_view> strings;
  for (bool is_plain = json.find('\\') == std::string_view::npos;
       is_plain && json.starts_with('"');) {
    const std::size_t end = json.find('"', 1);
    strings.push_back(json.substr(1, end - 1));
    if (end == json.size() - 1) {
      return strings;
    }
    is_plain = end != std::string_view::npos && json[end + 1] == ',';
    json.remove_prefix(is_plain ? end + 2 : 0);
  }
  return {};
}

std::vector<std::string> element_texts(std::string_view json) {
  cli::ObjectSplitter splitter;
  const Result<ExportValue> whole = splitter.split(json);
  if (!whole.ok() || whole->kind != ExportValue::Kind::kArray || !splitter.split_array(json).ok()) {
    return {std::string(whole.ok() ? whole->text : json)};
  }
  std::vector<std::string> texts;
  for (const ExportMember& element : splitter.members()) {
    const bool is_string = element.value.kind == ExportValue::Kind::kString;
    texts.emplace_back(is_string ? element.value.text : element.value.json);
  }
  return texts;
}

std::string result_rank(const internal::UserTopic& topic, const RecordView& record) {
  std::string rank;
  if (!topic.is_table) {
    append_signed_rank(rank, record.timestamp);
  }
  append_result_key_rank(rank, topic.key_layout, record.key);
  return rank;
}

std::string encode_result(const RecordView& record) {
  std::string row;
  row.reserve((3 * sizeof(std::uint64_t)) + record.key.size() + record.value.size());
  append_result(row, record);
  return row;
}

FileRun::Output decode_result(ByteView row) {
  return owned_result(view_result(row));
}

FileRun::Output owned_result(const RecordView& record) {
  return {record.key.to_owned(), record.value.to_owned(), record.timestamp};
}

Status OrderedOutput::add(const RecordView& record) {
  rank_.clear();
  if (topic_.is_table) {
    return add_row(record);
  }
  append_signed_rank(rank_, record.timestamp);
  return times_.contains(record.timestamp) ? add_row(record) : Status();
}

// Completes the rank.
Status OrderedOutput::add_row(const RecordView& record) {
  append_result_key_rank(rank_, topic_.key_layout, record.key);
  if (!topic_.is_table) {
    append_unsigned(rank_, added_++);
  } else if (!record.key.is_null()) {  // the rank is the row's identity
    (rank_ += '1').append(record.key.view());
  }
  row_.clear();
  append_result(row_, record);
  return rows_.add(rank_, row_);
}

bool OrderedOutput::adopt(std::vector<Spool> partitions) {
  if (topic_.is_table || !std::ranges::all_of(partitions, &Spool::has_ordered_timestamps)) {
    return false;
  }
  partitions_ = std::move(partitions);
  return true;
}

Status OrderedOutput::drain(const Visitor& visit) {
  const Visitor show = [&](const RecordView& record) {
    const bool is_deleted = topic_.is_table && record.value.is_null();
    const bool is_shown = !is_deleted && times_.contains(record.timestamp);
    has_visited_ = has_visited_ || is_shown;
    return !is_shown || visit(record);
  };
  return partitions_.empty() ? rows_.drain([&](ByteView row) { return show(view_result(row)); })
                             : merge_partitions(show);
}

// Only records that share a timestamp are sorted.
Status OrderedOutput::merge_partitions(const Visitor& visit) {
  std::vector<Spool> partitions = std::exchange(partitions_, {});
  std::vector<ResultCursor> cursors;
  for (Spool& partition : partitions) {
    WEIR_TRY(cursors.emplace_back(partition).advance());
  }
  bool continues = true;
  std::vector<ResultCursor*> earliest;
  for (find_earliest(cursors, earliest); continues && !earliest.empty();
       find_earliest(cursors, earliest)) {
    if (ResultCursor& first = *earliest.front(); earliest.size() == 1 && first.ends_its_time()) {
      continues = visit(first.record());
      WEIR_TRY(first.advance());
      continue;
    }
    const Timestamp time = earliest.front()->record().timestamp;
    for (ResultCursor* const cursor : earliest) {
      while (!cursor->is_at_end() && cursor->record().timestamp == time) {
        rank_.clear();
        WEIR_TRY(add_row(cursor->record()));
        WEIR_TRY(cursor->advance());
      }
    }
    WEIR_TRY(rows_.drain([&](ByteView row) { return continues = visit(view_result(row)); }));
  }
  return {};
}

}  // namespace weir::main_program
