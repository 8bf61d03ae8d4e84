#include "apps/lib/main/output_comparison.h"

#include "apps/lib/main/record_order.h"
#include "apps/lib/main/row_fields.h"

#include <algorithm>
#include <array>
#include <deque>

namespace weir::main_program {
namespace {

using Side = OutputComparison::Side;

// Receives the records of a topic so that those of one result follow each other.
class Judge {
 public:
  Judge(const OutputComparison::Rules& rules, const OutputComparison::Visitor& visit,
        ComparisonCounts& counts)
      : rules_(rules), visit_(visit), counts_(counts) {}
  Judge(const Judge&) = delete;
  Judge& operator=(const Judge&) = delete;
  virtual ~Judge() = default;

  virtual void take(FileRun::Output record, Side side) = 0;
  // Judges the result that has been taken last.
  virtual void settle() = 0;

 protected:
  const OutputComparison::Rules& rules() const { return rules_; }
  ComparisonCounts& counts() { return counts_; }
  void report(const Difference& difference) {
    std::uint64_t& one_sided = difference.stored.has_value() ? counts_.missing : counts_.added;
    ++(difference.stored.has_value() && difference.replayed.has_value() ? counts_.changed
                                                                        : one_sided);
    visit_(difference);
  }

 private:
  const OutputComparison::Rules& rules_;
  const OutputComparison::Visitor& visit_;
  ComparisonCounts& counts_;
};

// Each side has at most one record of a key.
class TableJudge final : public Judge {
 public:
  using Judge::Judge;

  void take(FileRun::Output record, Side side) override {
    if (record.key != key_) {
      settle();
      key_ = record.key;
    }
    is_selected_ = is_selected_ || rules().times.contains(record.timestamp);
    is_pending_ = is_pending_ || side == Side::kPending;
    if (record.value.has_value()) {
      rows_.at(static_cast<std::size_t>(side)) = std::move(record);
    }
  }

  void settle() override {
    const auto [stored, replayed, pending, uncached] = std::exchange(rows_, {});
    const bool is_pending = std::exchange(is_pending_, false);
    if (!std::exchange(is_selected_, false) || (!stored && !replayed && !is_pending)) {
      return;
    }
    const bool agree = have_same_value(stored, replayed) ||
                       (rules().has_uncached_rows && have_same_value(stored, uncached));
    if (is_pending ? stored && have_same_value(stored, pending) : agree) {
      ++counts().equal;
    } else if (is_pending &&
               (agree || have_same_value(stored, pending) || rules().has_input_in_progress)) {
      ++counts().pending;
      counts().undecided += agree || have_same_value(stored, pending) ? 0U : 1U;
    } else {
      report({stored, replayed ? replayed : pending});
    }
  }

 private:
  using Row = std::optional<FileRun::Output>;

  static bool have_same_value(const Row& a, const Row& b) {
    return a && b ? a->value == b->value : !a && !b;
  }

  std::optional<std::string> key_;
  std::array<Row, 4> rows_;  // by side
  bool is_selected_ = false;
  bool is_pending_ = false;  // also if the pending row is a tombstone
};

// The records of a key and a timestamp are sorted by their values. Equal ones match first.
class StreamJudge final : public Judge {
 public:
  using Judge::Judge;

  void take(FileRun::Output record, Side side) override {
    if (!rules().times.contains(record.timestamp)) {
      return;
    }
    if (record.key != record_.key || record.timestamp != record_.timestamp) {
      settle();
    } else if (record.value != record_.value) {
      settle_value();
    }
    record_ = std::move(record);
    ++copies_.at(static_cast<std::size_t>(side));
  }

  void settle() override {
    settle_value();
    report_unmatched();
  }

 private:
  static constexpr std::size_t kUnmatchedMax = 1000;  // beyond it, they are reported unpaired

  void settle_value() {
    auto [stored, replayed, pending] = std::exchange(copies_, {});
    const std::uint64_t equal = std::min(stored, replayed + pending);
    counts().equal += equal;
    stored -= equal;
    if (equal > 0 && rules().ignores_repeats) {
      counts().repeated += std::exchange(stored, 0);
    }
    counts().copies += equal > 0 ? stored : 0;
    keep_unmatched(stored_, stored);
    keep_unmatched(replayed_, replayed - std::min(replayed, equal));
    keep_unmatched(pending_, pending - (equal - std::min(replayed, equal)));
  }

  void keep_unmatched(std::deque<FileRun::Output>& unmatched, std::uint64_t copies) {
    for (; copies > 0; --copies) {
      unmatched.push_back(record_);
      if (unmatched.size() >= kUnmatchedMax) {
        report_unmatched();
      }
    }
  }

  void report_unmatched() {
    const auto take_first = [](std::deque<FileRun::Output>& unmatched) {
      std::optional<FileRun::Output> first;
      if (!unmatched.empty()) {
        first = std::move(unmatched.front());
        unmatched.pop_front();
      }
      return first;
    };
    while (!stored_.empty() || !replayed_.empty()) {
      report({take_first(stored_), take_first(replayed_.empty() ? pending_ : replayed_)});
    }
    counts().pending += pending_.size();
    pending_.clear();
  }

  FileRun::Output record_;
  std::array<std::uint64_t, 3> copies_{};  // of that record, by side
  std::deque<FileRun::Output> stored_;     // unmatched, of its key and timestamp
  std::deque<FileRun::Output> replayed_;
  std::deque<FileRun::Output> pending_;
};

void append_nullable_rank(std::string& rank, const NullableBytes& field) {
  cli::append_sort_field(rank += field.is_null() ? '0' : '1', field.view_or_empty());
}

}  // namespace

Status OutputComparison::add(const RecordView& record, Side side) {
  if (!is_compacted_) {
    return add_result(record, side);
  }
  std::string rank;
  append_nullable_rank(rank, record.key);
  append_unsigned(rank += side == Side::kStored ? '0' : '1', ~added_++);
  return by_key_.add(rank, encode_result(record) + static_cast<char>(side));
}

// Compaction keeps the newest results of a key: at least one, unless that is a tombstone.
Status OutputComparison::leave_out_compacted(std::uint64_t count_max, ComparisonCounts& counts) {
  std::optional<std::optional<std::string>> key;
  std::uint64_t stored = 0;  // of that key, less the replayed ones so far
  bool is_replaced = false;  // a newer result of that key has been written
  Status added;
  WEIR_TRY(by_key_.drain([&](ByteView row) {
    const FileRun::Output record = decode_result(row);
    auto side = static_cast<Side>(row.back());
    if (!key.has_value() || *key != record.key) {
      key.emplace(record.key);
      stored = 0;
      is_replaced = false;
    }
    is_replaced = is_replaced || side == Side::kStored || !record.value.has_value();
    if (side == Side::kStored) {
      ++stored;
    } else if (stored > 0) {
      --stored;
    } else if (side == Side::kReplayed && is_replaced && count_max > 0) {
      --count_max;
      side = Side::kPending;
      counts.has_compacted = true;
    }
    const auto view = [](const std::optional<std::string>& bytes) {
      return bytes.has_value() ? NullableBytes(*bytes) : NullableBytes();
    };
    added =
        add_result({view(record.key), view(record.value), kNoOffset, record.timestamp, {}}, side);
    return added.ok();
  }));
  return added;
}

Status OutputComparison::add_result(const RecordView& record, Side side) {
  std::string rank = result_rank(topic_, record);
  append_nullable_rank(rank, record.key);
  if (!topic_.is_table) {
    append_nullable_rank(rank, record.value);
    append_unsigned(rank, added_++);
  }
  rank += static_cast<char>(side);
  return rows_.add(rank, encode_result(record) + static_cast<char>(side));
}

Status OutputComparison::drain(const Rules& rules, const Visitor& visit, ComparisonCounts& counts) {
  WEIR_TRY(leave_out_compacted(rules.compacted_max, counts));
  TableJudge table(rules, visit, counts);
  StreamJudge stream(rules, visit, counts);
  Judge& judge = topic_.is_table ? static_cast<Judge&>(table) : stream;
  WEIR_TRY(rows_.drain([&judge](ByteView row) {
    judge.take(decode_result(row), static_cast<Side>(row.back()));
    return true;
  }));
  judge.settle();
  return {};
}

}  // namespace weir::main_program
