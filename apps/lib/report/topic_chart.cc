#include "apps/lib/report/topic_chart.h"

#include "apps/lib/report/json_values.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

namespace weir::report {
namespace {

constexpr std::size_t kListedKeysMax = 1000;
constexpr std::size_t kListedMembersMax = 100;
constexpr std::size_t kChartNameBytesMax = 256;
constexpr std::size_t kChartValueBytesMax = 64U << 10U;
constexpr std::size_t kChartNoticesMax = 20;
constexpr int kMemberDepthMax = 4;

struct NumberMember {
  std::string name;  // such as "bid.price"; empty if it is the whole value
  double value = 0;
  bool is_quoted = false;  // as decimals and Protobuf's 64-bit integers are
};

std::optional<double> finite_number(std::string_view text) {
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  const bool is_number = error == std::errc() && end == text.data() + text.size();
  return is_number && std::isfinite(value) ? std::optional(value) : std::nullopt;
}

void find_numbers(const Json& json, const std::string& name, int depth,
                  std::vector<NumberMember>& found) {
  if (json.is_number()) {
    found.push_back({name, json.get<double>()});
  } else if (json.is_string()) {
    if (const std::optional<double> value = finite_number(json.get_ref<const std::string&>())) {
      found.push_back({name, *value, true});
    }
  } else if (json.is_structured() && depth < kMemberDepthMax) {
    for (const auto& item : json.items()) {
      if (name.size() + item.key().size() < kChartNameBytesMax) {
        find_numbers(item.value(), depth == 0 ? item.key() : name + "." + item.key(), depth + 1,
                     found);
      }
    }
  }
}

std::vector<NumberMember> numbers_in(const Field& value) {
  std::vector<NumberMember> found;
  if (value.format == "hex" || value.is_truncated || !value.error.empty()) {
    return found;
  }
  if (const std::optional<double> whole = finite_number(value.text)) {
    return {{"", *whole}};
  }
  // Copying a deep value would overflow the stack, and a growing object copies its members.
  const auto is_shallow = [](int depth, Json::parse_event_t /*event*/, Json& /*parsed*/) {
    return depth <= kMemberDepthMax;
  };
  find_numbers(Json::parse(value.text, is_shallow, /*allow_exceptions=*/false), "", 0, found);
  return found;
}

ChartKey chart_key(const std::optional<Field>& key) {
  if (!key) {
    return std::nullopt;
  }
  if (key->window) {
    return key->window->key;
  }
  return key->format == "hex" ? "0x" + key->text : key->text;
}

bool is_outage(const ScanNotice& notice) {
  return notice.kind == "unavailable" || notice.kind == "damaged";
}

}  // namespace

TopicChart::TopicChart(ChartQuery query)
    : query_(std::move(query)),
      drawn_(query_.keys.value_or(std::vector<ChartKey>())),
      member_(query_.member) {
  for (RecordFormats formats : query_.topics) {
    formats.field_bytes_max = kChartValueBytesMax;
    formats.headers_max = 0;
    sources_.push_back({std::move(formats)});
  }
}

Status TopicChart::advance(const ScanEnvironment& environment) {
  const Duration share = Duration(std::chrono::seconds(1)) / std::ssize(sources_);
  // By index, because a page can reset the sources.
  for (std::size_t i = 0; i < sources_.size(); ++i) {  // NOLINT(modernize-loop-convert)
    const MonotonicTime deadline = system_clock().monotonic() + share;
    bool has_more = true;
    do {
      WEIR_TRY_ASSIGN(has_more, read_page(environment, sources_[i]));
    } while (has_more && system_clock().monotonic() < deadline && !environment.is_stopping());
  }
  return {};
}

Result<bool> TopicChart::read_page(const ScanEnvironment& environment, Source& source) {
  WEIR_TRY_ASSIGN(const auto scan, RecordScan::read(environment, {.topic = source.formats.topic,
                                                                  .cursor = source.cursor,
                                                                  .formats = source.formats,
                                                                  .records_max = 100'000}));
  const RecordPage page = scan->take_page();
  WEIR_TRY_ASSIGN(const ScanCursor next, ScanCursor::decode(page.topic, page.next));
  if (std::ranges::any_of(page.notices, [](const ScanNotice& notice) {
        return notice.kind == "recreated" || notice.kind == "truncated";
      })) {
    *this = TopicChart(query_);  // it has values that no longer exist
    return false;
  }
  for (const ShownRecord& record : page.records) {
    take(record, source);
  }
  source.cursor = next;
  source.is_complete = page.is_complete;
  source.offsets_left = 0;
  for (const ScannedRange& scanned : page.ranges) {
    source.offsets_left += scanned.end.value() - scanned.range.to.value();
  }
  std::erase_if(source.notices, is_outage);
  for (const ScanNotice& notice : page.notices) {
    if (source.notices.size() < kChartNoticesMax &&
        std::ranges::count(source.notices, notice.message, &ScanNotice::message) == 0) {
      source.notices.push_back(notice);
    }
  }
  return !page.is_complete && page.scanned_records > 0;
}

void TopicChart::take(const ShownRecord& record, Source& source) {
  const Field::Window* const window =
      record.key && record.key->window ? &*record.key->window : nullptr;
  const Timestamp time = window != nullptr ? window->start_ms : record.timestamp;
  const ChartKey key = chart_key(record.key);
  ++source.records;
  if (time < 0 || (key && key->size() > kChartNameBytesMax)) {
    ++source.skipped;
    return;
  }
  if (time < query_.from || time >= query_.to) {
    return;
  }
  source.has_windows = source.has_windows || window != nullptr;
  if (keys_.size() < kListedKeysMax || keys_.contains(key)) {
    ++keys_[key];
  } else {
    has_more_keys_ = true;
  }
  if (!is_drawn(key)) {
    return;
  }
  const std::optional<double> value = record.value ? number_of(*record.value) : std::nullopt;
  source.skipped += record.value && !value ? 1U : 0U;
  if (window != nullptr) {
    source.lines[key].update(time, window->session_end_ms, value);
  } else if (value) {
    source.lines[key].add({time, *value});
  }
}

bool TopicChart::is_drawn(const ChartKey& key) {
  if (std::ranges::find(drawn_, key) != drawn_.end()) {
    return true;
  }
  if (query_.keys || drawn_.size() >= kChartKeysMax) {
    return false;
  }
  drawn_.push_back(key);
  return true;
}

std::optional<double> TopicChart::number_of(const Field& value) {
  const std::vector<NumberMember> numbers = numbers_in(value);
  for (const NumberMember& number : numbers) {
    if (members_.size() < kListedMembersMax && std::ranges::count(members_, number.name) == 0) {
      members_.push_back(number.name);
    }
  }
  if (!member_ && !numbers.empty()) {
    member_ = std::ranges::min_element(numbers, {}, &NumberMember::is_quoted)->name;
  }
  const auto found = std::ranges::find_if(
      numbers, [this](const NumberMember& number) { return number.name == member_; });
  return found == numbers.end() ? std::nullopt : std::optional(found->value);
}

Json TopicChart::json() const {
  const auto line_json = [](const auto& entry) {
    const TimeSeries& series = entry.second;
    return Json{{"key", or_null(entry.first)},
                {"values", wide(series.size())},
                {"lateUpdates", wide(series.late_updates())},
                {"points", array_of(series.points(), [](const SeriesPoint& point) {
                   return Json::array({wide(point.time), point.value});
                 })}};
  };
  const auto source_json = [&](const Source& source) {
    return Json{{"topic", source.formats.topic},
                {"windowed", source.has_windows},
                {"records", wide(source.records)},
                {"skipped", wide(source.skipped)},
                {"offsetsLeft", wide(source.offsets_left)},
                {"notices", array_of(source.notices, [](const auto& one) { return one.message; })},
                {"lines", array_of(source.lines, line_json)}};
  };
  const auto key_json = [](const auto& entry) {
    return Json{{"key", or_null(entry.first)}, {"records", wide(entry.second)}};
  };
  return {{"complete", std::ranges::all_of(sources_, &Source::is_complete)},
          {"member", or_null(member_)},
          {"members", members_},
          {"chosen", array_of(drawn_, [](const ChartKey& key) { return or_null(key); })},
          {"keys", array_of(keys_, key_json)},
          {"moreKeys", has_more_keys_},
          {"topics", array_of(sources_, source_json)}};
}

}  // namespace weir::report
