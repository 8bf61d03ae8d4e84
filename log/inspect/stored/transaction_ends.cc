#include "log/inspect/stored/transaction_ends.h"

#include <algorithm>

namespace weir::log {
namespace {

using Span = TransactionEnds::Span;

// The spans of each producer are sorted.
bool has_span_with(const std::map<ProducerId, std::vector<Span>>& all, const BatchHeader& header) {
  const auto spans = all.find(header.producer_id);
  if (!header.is_transactional() || header.is_control() || spans == all.end()) {
    return false;
  }
  const auto after = std::ranges::upper_bound(spans->second, header.base_offset, {}, &Span::first);
  return after != spans->second.begin() && header.base_offset <= std::prev(after)->last;
}

}  // namespace

void TransactionEnds::know_aborted(ProducerId producer, Span span) {
  known_[producer].push_back(span);
}

void TransactionEnds::know_open(ProducerId producer, Span span) {
  known_open_[producer].push_back(span);
}

void TransactionEnds::add_data(const BatchHeader& header) {
  if (header.records_count > 0) {
    open_.try_emplace(header.producer_id, header.base_offset);
  }
}

void TransactionEnds::add_marker(ProducerId producer, Offset at, bool is_commit) {
  const auto open = open_.find(producer);
  if (open == open_.end()) {
    return;  // nothing of it is here, or the transaction was empty
  }
  if (!is_commit) {
    aborted_[producer].push_back({open->second, at});
  }
  open_.erase(open);
}

void TransactionEnds::add_loss(Offset from, Offset to) {
  for (auto open = open_.begin(); open != open_.end();) {
    const ProducerId producer = open->first;
    const Offset first = open->second;
    const auto reaches = [first](Offset offset) {
      return [=](const Span& span) { return span.first <= first && span.last >= offset; };
    };
    const std::vector<Span>& indexed = known_[producer];
    if (std::ranges::any_of(indexed, reaches(to)) ||
        std::ranges::any_of(known_open_[producer], reaches(to))) {
      ++open;
      continue;
    }
    if (const auto aborted = std::ranges::find_if(indexed, reaches(from));
        aborted != indexed.end()) {
      aborted_[producer].push_back(*aborted);
    } else {
      unknown_[producer].push_back({first, from});
      unknown_ends_.emplace_back(producer, first);
    }
    open = open_.erase(open);
  }
}

void TransactionEnds::finish() {
  for (auto& [producer, spans] : aborted_) {
    std::sort(spans.begin(), spans.end());
  }
}

bool TransactionEnds::is_aborted(const BatchHeader& header) const {
  return has_span_with(aborted_, header);
}

bool TransactionEnds::is_withheld(const BatchHeader& header) const {
  return is_aborted(header) || has_span_with(unknown_, header);
}

Offset TransactionEnds::last_stable(Offset end) const {
  for (const auto& [producer, first] : open_) {
    end = std::min(end, first);
  }
  return end;
}

}  // namespace weir::log
