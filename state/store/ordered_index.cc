#include "state/store/ordered_index.h"

#include "state/store/entries.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::state {
OrderedIndex::Item OrderedIndex::item_of(Entry* entry) {
  return {.prefix = key_prefix(KeyValueStore::key(*entry)), .entry = entry};
}

bool OrderedIndex::before(const Item& a, const Item& b) {
  return a.prefix != b.prefix ? a.prefix < b.prefix
                              : KeyValueStore::key(*a.entry) < KeyValueStore::key(*b.entry);
}

void OrderedIndex::activate() {
  clear();
  active_ = true;
}

void OrderedIndex::clear() {
  active_ = false;
  runs_.clear();
  fresh_.clear();
  ++version_;
}

void OrderedIndex::purge() {
  const auto is_dead = [](const Entry* entry) { return (entry->flags & Entry::kLive) == 0; };
  std::erase_if(fresh_, is_dead);
  for (std::vector<Item>& run : runs_) {
    std::erase_if(run, [&](const Item& item) { return is_dead(item.entry); });
  }
  std::erase_if(runs_, [](const std::vector<Item>& run) { return run.empty(); });
  ++version_;
}

void OrderedIndex::settle() {
  if (fresh_.empty()) {
    return;
  }
  std::vector<Item> run;
  run.reserve(fresh_.size());
  std::transform(fresh_.begin(), fresh_.end(), std::back_inserter(run), &item_of);
  fresh_.clear();
  std::sort(run.begin(), run.end(), &before);
  while (!runs_.empty() && runs_.back().size() < 2 * run.size()) {
    std::vector<Item> merged;
    merged.reserve(run.size() + runs_.back().size());
    std::merge(runs_.back().begin(), runs_.back().end(), run.begin(), run.end(),
               std::back_inserter(merged), &before);
    run = std::move(merged);
    runs_.pop_back();
  }
  runs_.push_back(std::move(run));
  ++version_;
}

void OrderedIndex::Cursor::seek(const OrderedIndex& index, const KeyRange& range) {
  const auto lower_bound = [](const std::vector<Item>& run, ByteView key) {
    const KeyPrefix prefix = key_prefix(key);
    return std::partition_point(run.begin(), run.end(), [&](const Item& item) {
      return item.prefix != prefix ? item.prefix < prefix : KeyValueStore::key(*item.entry) < key;
    });
  };
  reverse_ = range.reverse;
  rests_.clear();
  for (const std::vector<Item>& run : index.runs_) {
    const auto first = lower_bound(run, range.from);
    const auto last = range.to.has_value() ? lower_bound(run, *range.to) : run.end();
    if (first < last) {
      rests_.emplace_back(first, last);
    }
  }
  choose();
}

void OrderedIndex::Cursor::next() {
  std::span<const Item>& rest = rests_[best_];
  rest = rest.subspan(reverse_ ? 0 : 1, rest.size() - 1);
  if (constexpr std::size_t kAhead = 8; rest.size() > kAhead) {
    __builtin_prefetch(rest[reverse_ ? rest.size() - 1 - kAhead : kAhead].entry);
  }
  if (rest.empty()) {
    rests_.erase(rests_.begin() + static_cast<std::ptrdiff_t>(best_));
  }
  choose();
}

void OrderedIndex::Cursor::choose() {
  best_ = 0;
  for (std::size_t i = 1; i < rests_.size(); ++i) {
    if (before(head(i), head(best_)) != reverse_) {
      best_ = i;
    }
  }
}

}  // namespace weir::state
