#pragma once

#include <weir/runtime/types.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <unordered_map>
#include <utility>
#include <vector>

namespace weir::internal {

// A hot session's waiting records that are to be read from the log again.
struct Refill {
  std::uint32_t partition = 0;
  std::uint32_t epoch = 0;
  std::uint64_t session_hash = 0;
  std::vector<Offset> offsets;       // ascending
  bool is_tenant = false;            // `session_hash` names a tenant
  std::size_t bytes_max = SIZE_MAX;  // exceeded by one record
};

// The hot sessions of one partition: of a record that waits for its turn
// only the sequence is kept, its offset is the tracker's, its bytes are the log's.
//
// The first record that a full lane gives back makes its session one of them. Others of it may be
// under way to the lane then and come back later, so nothing is read before the worker has received
// `barrier` messages. From the first moment on the dispatcher holds back what it would have sent.
//
// Bounds:    8 bytes a waiting record; their number is the dispatcher's business.
// Threading: confined to the dispatcher.
class SpilledSessions {
 public:
  bool empty() const { return sessions_.empty(); }
  std::size_t size() const { return sessions_.size(); }
  // Records that wait, of all sessions.
  std::size_t records() const { return records_; }
  bool contains(std::uint64_t hash) const { return sessions_.contains(hash); }

  // A record came back from its lane.
  void give_back(std::uint64_t hash, std::uint64_t seq, std::uint64_t barrier) {
    const auto [entry, is_new] = sessions_.try_emplace(hash);
    if (is_new) {
      entry->second.barrier = barrier;
    }
    entry->second.waiting.push_back(seq);
    entry->second.is_sorted = false;  // others may have been held back meanwhile
    ++records_;
  }
  // False: the session is none of them, and the record may go to its lane.
  bool hold_back(std::uint64_t hash, std::uint64_t seq) {
    const auto entry = sessions_.find(hash);
    if (entry == sessions_.end()) {
      return false;
    }
    entry->second.waiting.push_back(seq);
    ++records_;
    return true;
  }

  // The lane has room. False: that was known, or the session is none of them any more.
  bool want(std::uint64_t hash) {
    const auto entry = sessions_.find(hash);
    return entry != sessions_.end() && !std::exchange(entry->second.is_wanted, true);
  }
  // The first waiting records in order, at most `count`; empty while some may still come back.
  std::vector<std::uint64_t> next(std::uint64_t hash, std::uint64_t received, std::size_t count) {
    const auto entry = sessions_.find(hash);
    if (entry == sessions_.end() || received < entry->second.barrier) {
      return {};
    }
    std::deque<std::uint64_t>& waiting = entry->second.waiting;
    if (!std::exchange(entry->second.is_sorted, true)) {
      std::sort(waiting.begin(), waiting.end());
    }
    const auto end = waiting.begin() + static_cast<std::ptrdiff_t>(std::min(count, waiting.size()));
    return {waiting.begin(), end};
  }
  // The first waiting record. Requires: there is one.
  std::uint64_t front(std::uint64_t hash) const { return sessions_.at(hash).waiting.front(); }
  // It goes to its lane, or is no more.
  void pop(std::uint64_t hash) {
    sessions_.at(hash).waiting.pop_front();
    --records_;
  }
  // What it wanted comes; it may want more.
  void serve(std::uint64_t hash) { sessions_.at(hash).is_wanted = false; }
  // True: none of its records waits, and it is a session as any other again.
  bool end_when_empty(std::uint64_t hash) {
    const auto entry = sessions_.find(hash);
    if (!entry->second.waiting.empty()) {
      return false;
    }
    sessions_.erase(entry);
    return true;
  }

 private:
  struct Session {
    std::deque<std::uint64_t> waiting;  // sequences
    std::uint64_t barrier = 0;
    bool is_sorted = false;
    bool is_wanted = false;
  };
  std::unordered_map<std::uint64_t, Session> sessions_;  // by session_hash()
  std::size_t records_ = 0;
};

}  // namespace weir::internal
