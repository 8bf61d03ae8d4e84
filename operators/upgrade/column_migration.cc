#include "operators/upgrade/column_migration.h"

#include "operators/plan/plan.h"
#include "operators/upgrade/changelog_editor.h"

#include <weir/operators/internal/row_states.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/murmur2.h>
#include <weir/state/row_key.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>

namespace weir::internal {
namespace {

// Added to the number of a call while its values move, so that they overwrite none that have not.
constexpr std::size_t kMovingCall = 128;
constexpr std::string_view kMovedHeader = "weir.columns";

std::string companion_changelog(const RecordedState& rows, std::string_view suffix) {
  std::string changelog = rows.changelog;
  return changelog.insert(changelog.size() - changelog_name("").size(), suffix);
}

ChangelogEditor store_editor(Backend& log, const std::string& changelog) {
  return {log, changelog, ChangelogKind::kStore};
}

std::size_t window_bytes_of(const RecordedState& rows) {
  return state::changelog_suffix_size(rows.schema.kind);
}

Result<std::string> rearranged_states(ByteView bytes, const ColumnSources& sources) {
  constexpr std::size_t kSizeBytes = sizeof(std::uint32_t);
  std::vector<ByteView> states;
  while (!bytes.empty()) {
    if (bytes.size() < kSizeBytes ||
        load_be<std::uint32_t>(bytes.data()) > bytes.size() - kSizeBytes) {
      return malformed_value("column state", bytes);
    }
    states.push_back(bytes.substr(0, kSizeBytes + load_be<std::uint32_t>(bytes.data())));
    bytes.remove_prefix(states.back().size());
  }
  std::string out;
  for (const std::optional<std::size_t> source : sources) {
    out += source.has_value() && *source < states.size() ? std::string(states[*source])
                                                         : std::string(kSizeBytes, '\0');
  }
  return out;
}

std::string mark_of(const ColumnChange& change) {
  return fmt::format("columns {}", murmur2(change.text()));
}

StateUpgrade conversion(const ColumnMigration& step, decltype(StateUpgrade::convert) function) {
  return {step.before.name,   false, "", "its previous columns", mark_of(step.change),
          std::move(function)};
}

StateUpgrade row_conversion(const ColumnMigration& step) {
  return conversion(step, [columns = step.columns, kept = step.change.kept()](ByteView row) {
    return columns->keep_only(row, kept);
  });
}

// Moves the entries of a store of distinct values to the new numbers of their calls and counts.
class DistinctMove {
 public:
  DistinctMove(const ColumnChange& change, std::size_t window_bytes, std::string mark)
      : sources_(change.distinct_sources()), window_bytes_(window_bytes), mark_(std::move(mark)) {
    std::ranges::copy_if(change.before, std::back_inserter(before_), &RecordedColumn::is_distinct);
    std::ranges::copy_if(change.after, std::back_inserter(after_), &RecordedColumn::is_distinct);
    marked_.add(kMovedHeader, ByteView(mark_));
  }

  Status run(Backend& log, const std::string& changelog) const {
    const ChangelogEditor editor = store_editor(log, changelog);
    WEIR_TRY(editor.rewrite(changelog, std::bind_front(&DistinctMove::move_aside, this)));
    return editor.rewrite(changelog, std::bind_front(&DistinctMove::move_back, this));
  }

 private:
  using Send = ChangelogEditor::Send;

  // Where the key has the number of its call; nullopt for the marker of a row.
  std::optional<std::size_t> call_place(ByteView key) const {
    ByteView rest = key;
    return take_element(rest).ok() && rest.size() > window_bytes_
               ? std::optional(key.size() - rest.size())
               : std::nullopt;
  }

  // By new call.
  std::map<std::size_t, std::uint64_t> new_bits(std::size_t call, std::uint64_t bits) const {
    std::map<std::size_t, std::uint64_t> of_calls;
    for (std::size_t bit = 0; bit < sources_.size(); ++bit) {
      const std::optional<std::size_t> old = sources_[bit];
      if (old.has_value() && before_[*old].distinct_call == call && ((bits >> *old) & 1U) != 0) {
        of_calls[after_[bit].distinct_call] |= std::uint64_t{1} << bit;
      }
    }
    return of_calls;
  }

  Status move_aside(PartitionId partition, const RecordView& entry, const Send& send) const {
    std::string key(entry.key.view());
    const std::optional<std::size_t> place = call_place(key);
    if (!place.has_value() || static_cast<std::uint8_t>(key[*place]) >= kMovingCall ||
        entry.headers.last(kMovedHeader).value_or(NullableBytes()).view_or_empty() == mark_) {
      return {};
    }
    WEIR_TRY_ASSIGN(const std::int64_t old, Serde<std::int64_t>::read(entry.value.view()));
    for (const auto& [call, bits] :
         new_bits(static_cast<std::uint8_t>(key[*place]), static_cast<std::uint64_t>(old))) {
      key[*place] = static_cast<char>(kMovingCall + call);
      std::string value;
      Serde<std::int64_t>::write(static_cast<std::int64_t>(bits), value);
      WEIR_TRY(send(partition, {ByteView(key), ByteView(value), entry.timestamp, {}}));
    }
    return send(partition, {entry.key, {}, entry.timestamp, {}});
  }

  Status move_back(PartitionId partition, const RecordView& entry, const Send& send) const {
    std::string key(entry.key.view());
    const std::optional<std::size_t> place = call_place(key);
    if (!place.has_value() || static_cast<std::uint8_t>(key[*place]) < kMovingCall) {
      return {};
    }
    key[*place] = static_cast<char>(static_cast<std::uint8_t>(key[*place]) - kMovingCall);
    WEIR_TRY(send(partition, {ByteView(key), entry.value, entry.timestamp, marked_.view()}));
    return send(partition, {entry.key, {}, entry.timestamp, {}});
  }

  const ColumnSources sources_;
  const std::size_t window_bytes_;
  const std::string mark_;
  std::vector<RecordedColumn> before_;  // by bit
  std::vector<RecordedColumn> after_;
  Headers marked_;
};

}  // namespace

std::string ColumnMigration::warning() const {
  std::vector<std::string> removed;
  for (std::size_t i = 0; i < change.before.size(); ++i) {
    if (std::ranges::count(change.sources, i) == 0) {
      removed.push_back(change.before[i].label());
    }
  }
  return fmt::format("removed columns are deleted store={} removed=\"{}\"", after.name,
                     fmt::join(removed, ", "));
}

Status ColumnMigration::check(Backend& log) const {
  return columns != nullptr && change.changes_rows()
             ? store_editor(log, before.changelog).check_conversion(row_conversion(*this))
             : Status();
}

Status ColumnMigration::convert(Backend& log) const {
  const auto continues = [this](bool (RecordedColumn::*test)() const) {
    return std::ranges::any_of(change.before, test) && std::ranges::any_of(change.after, test);
  };
  if (columns != nullptr && change.changes_rows()) {
    WEIR_TRY(store_editor(log, before.changelog).convert(row_conversion(*this)));
  }
  if (change.keeps_states && change.changes_states()) {
    WEIR_TRY(store_editor(log, companion_changelog(before, kRowStatesSuffix))
                 .convert(conversion(*this, [sources = change.state_sources()](ByteView states) {
                   return rearranged_states(states, sources);
                 })));
  }
  if (continues(&RecordedColumn::is_distinct) && change.changes_distinct_values()) {
    return DistinctMove(change, window_bytes_of(before), mark_of(change))
        .run(log, companion_changelog(before, kDistinctValuesSuffix));
  }
  return {};
}

std::vector<std::string> ColumnMigration::new_changelogs() const {
  const auto is_new = [this](bool (RecordedColumn::*test)() const) {
    return std::ranges::none_of(change.before, test) && std::ranges::any_of(change.after, test);
  };
  std::vector<std::string> changelogs;
  if (is_new(&RecordedColumn::has_state)) {
    changelogs.push_back(companion_changelog(after, kRowStatesSuffix));
  }
  if (is_new(&RecordedColumn::is_distinct)) {
    changelogs.push_back(companion_changelog(after, kDistinctValuesSuffix));
  }
  return changelogs;
}

Status ColumnMigration::fill(Backend& log, const std::string& changelog) const {
  const bool has_markers = changelog == companion_changelog(after, kDistinctValuesSuffix);
  const auto add_entry = [&](PartitionId partition, const RecordView& row,
                             const ChangelogEditor::Send& send) {
    std::string key(row.key.view());
    if (has_markers) {
      const std::size_t window = key.size() - window_bytes_of(after);
      key.clear();
      append_element(row.key.view().substr(0, window), key);
      key += row.key.view().substr(window);
    }
    return send(partition, {ByteView(key), ByteView(""), row.timestamp, {}});
  };
  return store_editor(log, after.changelog).rewrite(changelog, add_entry);
}

}  // namespace weir::internal
