#pragma once

#include <weir/operators/internal/projection.h>
#include <weir/operators/internal/score.h>
#include <weir/operators/internal/window_node.h>
#include <weir/operators/top.h>

#include <functional>
#include <string>
#include <utility>

// Turns the records of a top-N into bytes.

namespace weir::internal {

template <class V>
struct Ranking {
  Top top;
  std::function<void(const V&, std::string&)> append_score;
};

template <class V, class F>
Ranking<V> ranking_of(const Top& top, F score) {
  return {top, [score = std::move(score)](const V& value, std::string& out) mutable {
            append_score(project(score, value), out);
          }};
}

// The current record. Better records have lower bytes.
class TopInput {
 public:
  virtual ~TopInput() = default;

  const Top& top() const { return top_; }
  ByteView key() const { return key_; }
  ByteView score_and_time() const { return order_; }
  ByteView score() const { return score_and_time().substr(0, order_.size() - sizeof(Timestamp)); }
  // Records in which this is equal must be kept or dropped together.
  ByteView standing() const { return top_.has_ties() ? score() : score_and_time(); }
  // Serializes the value at the first call. May throw.
  virtual ByteView value() = 0;

 protected:
  explicit TopInput(const Top& top) : top_(top) {}
  // Call after the score was written to order_.
  void finish_order(Timestamp timestamp);

  ByteView key_;
  std::string order_;

 private:
  Top top_;
};

template <class K, class V>
class TopInputOf final : public TopInput {
 public:
  explicit TopInputOf(const Ranking<PlainOf<V>>& ranking)
      : TopInput(ranking.top), append_score_(ranking.append_score) {}

  // Counts a record with a null key or value as dropped, and returns false for it.
  bool accepts(const K* key, const V& value, const NodeSite& site, const Flow& flow) const {
    if (is_null_key(key) || is_null_key(&value)) {
      site.drop(is_null_key(key) ? DropReason::kNullKey : DropReason::kNullValue, flow);
      return false;
    }
    return true;
  }
  // Borrows the arguments, neither of which is null. May throw.
  void set(const K& key, const V& value, const Flow& flow) {
    if (flow.has_key_bytes) {
      key_ = flow.key_bytes.view_or_empty();
    } else {
      key_bytes_.clear();
      append_bytes(key, key_bytes_);
      key_ = key_bytes_;
    }
    unwritten_ = &plain_of(value);
    order_.clear();
    append_score_(*unwritten_, order_);
    finish_order(flow.record.timestamp);
  }
  ByteView value() override {
    if (unwritten_ != nullptr) {
      value_bytes_.clear();
      append_bytes(*std::exchange(unwritten_, nullptr), value_bytes_);
    }
    return value_bytes_;
  }

 private:
  std::function<void(const PlainOf<V>&, std::string&)> append_score_;
  const PlainOf<V>* unwritten_ = nullptr;
  std::string key_bytes_;
  std::string value_bytes_;
};

}  // namespace weir::internal
