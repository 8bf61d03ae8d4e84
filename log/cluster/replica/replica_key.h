#pragma once

#include <weir/runtime/types.h>

#include <compare>

namespace weir::log {

// Names a partition between nodes. Unlike a topic's name, its id is never reused.
struct ReplicaKey {
  Uuid topic_id;
  std::int32_t partition = 0;

  // The key of an element of a message.
  template <class Item>
  static ReplicaKey of(const Item& item) {
    return {item.topic_id, item.partition};
  }
  friend auto operator<=>(const ReplicaKey&, const ReplicaKey&) = default;
};

}  // namespace weir::log
