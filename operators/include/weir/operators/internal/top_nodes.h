#pragma once

#include <weir/operators/internal/buffer_share.h>
#include <weir/operators/internal/key_numbers.h>
#include <weir/operators/internal/top_input.h>
#include <weir/operators/internal/window_plan.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The operators of top-N. Their rows are described in docs/internals/formats/top.md.

namespace weir::internal {

// The top-N of each key without windows. A record that enters the top writes its own row and the
// key's index. The record cache compares the index with the one that was last forwarded.
class TopList : public Node, private StoreCache::Emission {
 protected:
  TopList(const NodeSlot& slot, Wiring& wiring);

  void add(TopInput& input, Flow& flow);
  virtual void forward(const WindowResult& result, Flow& flow) = 0;

  NodeSite site_;

 private:
  void emit(const StoreCache::Entry& entry, NullableBytes old_value, Flow& flow) final;
  Status insert(TopInput& input, Flow& flow);
  Result<bool> is_better(TopInput& input, ByteView item);
  Result<StoreCache::Entry*> row_of(ByteView index_key, ByteView item);
  Status forward_changes(const StoreCache::Entry& index, ByteView old_index, const Flow& cause);
  void check(Status status);

  StoreCache& cache_;
  std::string index_key_;
  std::string row_key_;
  std::string item_;
  std::string index_;
  std::string old_index_;
  std::vector<ByteView> items_;
  std::vector<ByteView> old_items_;
};

// Recognizes records that cannot reach the top, because this task has forwarded enough better ones
// of the same key and time slice.
//
// Bounds: it forgets everything at kKeysMax keys, kBytesMax bytes or its part of the memory budget.
class TopFilter {
 public:
  static constexpr std::size_t kKeysMax = 1U << 14U;
  static constexpr std::size_t kBytesMax = 4U << 20U;

  explicit TopFilter(TimeSlices slices) : slices_(std::move(slices)) {}
  bool admits(const TopInput& input, Timestamp timestamp);

 private:
  TimeSlices slices_;
  KeyNumbers keys_;
  std::vector<std::string> lists_;  // by number; those beyond keys_.size() are spare
  std::string scratch_;
  std::size_t bytes_ = 0;
  BufferShare share_{kBytesMax};
};

template <class Key, class Value, class ResultKey>
void forward_ranked(const Emitter<ResultKey, Ranked<Value>>& emitter, const WindowResult& result,
                    TaskContext& task, Flow& flow) {
  std::optional<Key> key;
  std::optional<Value> value;
  if (emitter.empty() || !decode_own<Key>(result.key, key, task, "key in store") ||
      !decode_own<Value>(result.value, value, task, "value in store")) {
    return;
  }
  const Ranked<Value> ranked{result.rank, std::move(*value)};
  if constexpr (std::is_same_v<Key, ResultKey>) {
    emitter.forward(&*key, ranked, flow);
  } else {
    const ResultKey windowed{std::move(*key), result.start, result.end};
    emitter.forward(&windowed, ranked, flow);
  }
}

template <class K, class V>
class TopNode final : public TopList, public Receiver<K, V> {
 public:
  TopNode(const NodeSlot& slot, Wiring& wiring, const Ranking<PlainOf<V>>& ranking)
      : TopList(slot, wiring), input_(ranking) {}

  auto& emitter() { return emitter_; }

  void receive(const K* key, const V& value, Flow& flow) override {
    if (input_.accepts(key, value, site_, flow)) {
      site_.guard(flow, [&] {
        input_.set(*key, value, flow);
        add(input_, flow);
      });
    }
  }

 private:
  void forward(const WindowResult& result, Flow& flow) override {
    forward_ranked<PlainOf<K>>(emitter_, result, site_.task, flow);
  }

  TopInputOf<K, V> input_;
  Emitter<PlainOf<K>, Ranked<PlainOf<V>>> emitter_;
};

template <class K, class V>
class WindowTopNode final : public WindowNodeBase, public Receiver<K, V> {
 public:
  WindowTopNode(const NodeSlot& slot, Wiring& wiring, const WindowOptions& options,
                const Ranking<PlainOf<V>>& ranking)
      : WindowNodeBase({wiring.task(), slot.name}), input_(ranking) {
    connect(slot, wiring, options, {.types = *this, .top = &input_});
  }

  auto& emitter() { return emitter_; }

  void receive(const K* key, const V& value, Flow& flow) override {
    if (input_.accepts(key, value, site_, flow) &&
        site_.guard(flow, [&] { input_.set(*key, value, flow); }) &&
        !logic_->process(input_.key(), flow) && late_records_ != nullptr) {
      write_typed_record(site_, *late_records_, key, value, flow);
    }
  }

  void forward(const WindowResult& result, Flow& flow) override {
    forward_ranked<PlainOf<K>>(emitter_, result, site_.task, flow);
  }

 private:
  TopInputOf<K, V> input_;
  Emitter<Windowed<PlainOf<K>>, Ranked<PlainOf<V>>> emitter_;
};

template <class K, class V>
class TopFilterNode final : public EmittingNode<K, V>, public Receiver<K, V> {
 public:
  TopFilterNode(const NodeSite& site, const Ranking<PlainOf<V>>& ranking, const TimeSlices& slices)
      : site_(site), input_(ranking), filter_(slices) {}

  void receive(const K* key, const V& value, Flow& flow) override {
    site_.guard(flow, [&] {
      if (!is_null_key(key) && !is_null_key(&value)) {
        input_.set(*key, value, flow);
        if (!filter_.admits(input_, flow.record.timestamp)) {
          return;
        }
      }
      this->emitter_.forward(key, value, flow);
    });
  }

 private:
  NodeSite site_;
  TopInputOf<K, V> input_;
  TopFilter filter_;
};

template <class K, class V>
class TopFactory final : public NodeFactory {
 public:
  explicit TopFactory(Ranking<PlainOf<V>> ranking) : ranking_(std::move(ranking)) {}
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return wire<K, V>(slot, wiring, make_node<TopNode<K, V>>(slot, wiring, ranking_));
  }

 private:
  Ranking<PlainOf<V>> ranking_;
};

template <class K, class V>
class WindowTopFactory final : public WindowFactoryBase {
 public:
  WindowTopFactory(WindowOptions options, Ranking<PlainOf<V>> ranking)
      : WindowFactoryBase(std::move(options)), ranking_(std::move(ranking)) {}
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return wire<K, V>(slot, wiring,
                      make_node<WindowTopNode<K, V>>(slot, wiring, options(), ranking_));
  }

 private:
  Ranking<PlainOf<V>> ranking_;
};

// `records` has the store's name and the types of the records. `windows` is null without windows.
Handle plan_top(const GroupInput& input, const StoreDeclaration& records, const Top& top,
                const WindowOptions* windows, FactoryPtr factory);
GroupInput plan_top_filter(GroupInput input, std::string_view name, FactoryPtr factory);
// Reports a mistake unless top_per_window() can follow the table.
void require_final_windows(const Handle& table, std::string_view name);
// Records that the keys of the node that was added last have the windows of `table`.
void mark_ranked_windows(const Handle& table);

template <class K, class V>
Handle add_top(const GroupInput& input, std::string_view name, const Ranking<PlainOf<V>>& ranking) {
  return plan_top(input, declare_store<K, V>(name), ranking.top, nullptr,
                  make_factory<TopFactory<K, V>>(ranking));
}

template <class K, class V>
Handle add_window_top(const GroupInput& input, WindowOptions options, std::string_view name,
                      const Ranking<PlainOf<V>>& ranking) {
  options.emit = Emit::kOnClose;
  options.result_time = ResultTime::kWindowEnd;
  return plan_top(input, declare_store<K, V>(name), ranking.top, &options,
                  make_factory<WindowTopFactory<K, V>>(options, ranking));
}

// Has no effect unless the input is repartitioned.
template <class K, class V>
GroupInput add_top_filter(const GroupInput& input, std::string_view name,
                          const Ranking<PlainOf<V>>& ranking, const TimeSlices& slices) {
  using Factory = FunctionFactory<TopFilterNode<K, V>, K, V, Ranking<PlainOf<V>>, TimeSlices>;
  return plan_top_filter(input, name, make_factory<Factory>(ranking, slices));
}

}  // namespace weir::internal
