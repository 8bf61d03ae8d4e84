#pragma once

#include <weir/operators/internal/table_nodes.h>
#include <weir/operators/internal/top_input.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

// The top-N of a table's current rows. The store is described in docs/internals/formats/top.md.

namespace weir::internal {

class StoreBounds;

// Stores every row in the order of its score, and the ranks that were last forwarded. A change that
// can affect the ranks marks its group, which is ranked again before the next commit.
//
// Errors fail the task. Threading: confined to the task.
// Bounds: the groups are ranked early when kChangedGroupsMax are marked.
class TableTop : public Node {
 public:
  static constexpr std::size_t kChangedGroupsMax = 4096;

  // A row of the table.
  struct Row {
    std::string score;
    std::string value;
  };

  void flush_buffered(Timestamp stream_time, bool early) final;

 protected:
  TableTop(const NodeSlot& slot, Wiring& wiring, const Top& top);

  // Either row may be null.
  void replace(ByteView group, const Row* removed, const Row* added, const Flow& flow);
  // A null value means that the rank has become empty.
  virtual void forward(ByteView group, std::int64_t rank, NullableBytes value, Flow& flow) = 0;

  NodeSite site_;

 private:
  Status count(const Row& row, std::int64_t delta, Timestamp time);
  Status rank_again(const std::string& prefix, Flow& flow);
  Result<bool> set_rank(const std::string& prefix, std::size_t rank, NullableBytes item,
                        Flow& flow);
  void check(Status status);

  StoreCache& cache_;
  StoreBounds& bounds_;
  Top top_;
  std::map<std::string, Timestamp, std::less<>> changed_;  // by prefix: the time of the results
  std::string prefix_;                                     // of the current group's keys
  std::string key_;
  std::string item_;
  bool has_warned_ = false;
};

// RankKey is the rank, or a pair of group and rank.
template <class K, class V, class RankKey>
class TableTopNode final : public TableTop, public Receiver<K, Change<V>> {
 public:
  TableTopNode(const NodeSlot& slot, Wiring& wiring, const Ranking<V>& ranking)
      : TableTop(slot, wiring, ranking.top), append_score_(ranking.append_score) {}

  auto& emitter() { return emitter_; }

  void receive(const K* key, const Change<V>& change, Flow& flow) override {
    site_.guard(flow, [&] {
      group_.clear();
      append_bytes(*key, group_);
      replace(group_, encode(change.old_value, removed_), encode(change.new_value, added_), flow);
    });
  }

 private:
  const Row* encode(const std::optional<V>& value, Row& row) {
    if (!value.has_value()) {
      return nullptr;
    }
    row.score.clear();
    row.value.clear();
    append_score_(*value, row.score);
    append_bytes(*value, row.value);
    return &row;
  }

  void forward(ByteView group, std::int64_t rank, NullableBytes bytes, Flow& flow) override {
    std::optional<V> value;
    if (!bytes.is_null() && !decode_own<V>(bytes, value, site_.task, "value in store")) {
      return;
    }
    if constexpr (std::is_same_v<RankKey, std::int64_t>) {
      emitter_.forward(&rank, value, flow);
    } else if (std::optional<K> key;
               decode_own<K>(group, key, site_.task, "key in store") && key.has_value()) {
      const RankKey ranked{std::move(*key), rank};
      emitter_.forward(&ranked, value, flow);
    }
  }

  std::function<void(const V&, std::string&)> append_score_;
  Emitter<RankKey, std::optional<V>> emitter_;
  std::string group_;
  Row removed_;
  Row added_;
};

template <class K, class V, class RankKey>
class TableTopFactory final : public NodeFactory {
 public:
  explicit TableTopFactory(Ranking<V> ranking) : ranking_(std::move(ranking)) {}
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return wire<K, Change<V>>(slot, wiring,
                              make_node<TableTopNode<K, V, RankKey>>(slot, wiring, ranking_));
  }

 private:
  Ranking<V> ranking_;
};

// `rows` has the operator's name and the types of the grouped rows.
NodeId plan_table_top(PlanBuilder& plan, GroupId group, const StoreDeclaration& rows,
                      const RepartitionFactories& repartition, const Top& top, FactoryPtr factory);

}  // namespace weir::internal
