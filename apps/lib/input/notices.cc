#include "apps/lib/input/notices.h"

#include "apps/lib/input/text/escape.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>

namespace weir::cli {
namespace {

constexpr std::array<std::pair<unsigned, std::string_view>, 7> kNoteTexts{{
    {CellValue::kTextAmongNumbers, "; if it stands for no value, set --null-marker to it"},
    {CellValue::kNoOffset,
     "; it has no offset, so UTC is assumed; set --time-zone to the zone of the file"},
    {CellValue::kShortYear,
     "; two-digit years mean 1969 to 2068, so give any other year four digits"},
    {CellValue::kRepeatedTime,
     "; the clocks show this time twice, so the order of the rows decides; unless they are in "
     "the order of their events, add offsets"},
    {CellValue::kSkippedTime, "; the clocks skip this time, so check --time-zone"},
    {CellValue::kOtherUnit,
     "; in the unit of its member it is no plausible time, so set --time-unit or --date-format"},
    {CellValue::kCharacterCode,
     "; a char takes this number as the code of a character, but a single digit as text, so "
     "declare numbers as std::int8_t"},
}};

// Empty if the notes leave no doubt.
std::string doubt_of(unsigned notes, const std::set<std::string>& window_zones) {
  if ((notes & CellValue::kAssumedPoint) != 0) {
    return "has a decimal point, or a point that groups digits; set --decimal-mark to point or "
           "comma";
  }
  if ((notes & CellValue::kRivalZones) != 0) {
    return fmt::format(
        "has no offset, and the program has windows in {}; set --time-zone to the zone of the file",
        fmt::join(window_zones, " and "));
  }
  if ((notes & CellValue::kUnlikelyZone) != 0) {
    return fmt::format(
        "has no offset, and the clocks skip it in {}, the zone of the program's windows; set "
        "--time-zone to the zone of the file",
        fmt::join(window_zones, ""));
  }
  if ((notes & CellValue::kUnorderedHour) != 0) {
    return "shows that the rows are not in the order of their events, which would decide about "
           "their times in the hour that the clocks repeat; add offsets, or set --repeated-hour to "
           "earlier or later";
  }
  return {};
}

}  // namespace

std::string shown_cell(std::string_view text) {
  constexpr std::size_t kShownBytesMax = 200;
  return escaped(text.substr(0, kShownBytesMax));
}

std::string Notices::place(std::uint64_t line) const {
  return file_.empty() ? fmt::format("line {}", line) : fmt::format("{}:{}", file_, line);
}

Notices Notices::deferring() const {
  Notices copy(sink_, window_zones_);
  copy.file_ = file_;
  copy.defers_ = true;
  return copy;
}

std::vector<Notices::Deferred> Notices::take_deferred() {
  notes_.clear();
  counts_.clear();
  return std::exchange(deferred_, {});
}

void Notices::doubt(std::uint64_t line, std::string_view text) {
  if (defers_) {
    deferred_.push_back(
        {line, [line, kept = std::string(text)](Notices& to) { to.doubt(line, kept); }});
  } else if (certainty_.ok()) {
    certainty_ = Error(Errc::kInvalidArgument, fmt::format("{}: {}", place(line), text));
  }
}

void Notices::warn_of_file(const std::string& text) const {
  if (!is_quiet_) {
    sink_(text);
  }
}

void Notices::warn(std::string_view kind, std::uint64_t line, std::string_view text) {
  constexpr std::uint64_t kWarningsMax = 20;
  const std::uint64_t count = ++counts_[std::string(kind)];
  if (defers_ && count <= kWarningsMax + 1) {
    deferred_.push_back({line, [line, of = std::string(kind), kept = std::string(text)](
                                   Notices& to) { to.warn(of, line, kept); }});
  } else if (count <= kWarningsMax) {
    warn_of_file(fmt::format("{}: {}", place(line), text));
  } else if (count == kWarningsMax + 1) {
    warn_of_file(fmt::format("{}: further warnings about {} are omitted", place(line), kind));
  }
}

void Notices::note(std::uint64_t line, std::string_view name, std::string_view cell,
                   const CellValue& value) {
  if (value.notes == 0) {
    return;
  }
  auto known = notes_.find(name);
  if (known == notes_.end()) {
    known = notes_.emplace(name, 0).first;
  }
  const unsigned notes = value.notes & ~known->second;
  if (notes == 0) {
    return;
  }
  known->second |= notes;
  if (defers_) {
    deferred_.push_back({line, [line, value, of = std::string(name), kept = std::string(cell)](
                                   Notices& to) { to.note(line, of, kept, value); }});
    return;
  }
  if (const std::string why = doubt_of(notes, window_zones_); !why.empty()) {
    doubt(line, fmt::format("{}: '{}' {}", name, shown_cell(cell), why));
    return;
  }
  std::string text = fmt::format("{}: {}: '{}' is read as {}, and later cells likewise",
                                 place(line), name, shown_cell(cell), shown_cell(value.json));
  for (const auto& [note, remedy] : kNoteTexts) {
    text += (notes & note) != 0 ? remedy : "";
  }
  warn_of_file(text);
}

}  // namespace weir::cli
