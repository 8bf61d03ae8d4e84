#pragma once

#include <weir/operators/internal/join_plan.h>
#include <weir/operators/internal/table_nodes.h>
#include <weir/operators/internal/timed_source.h>

#include <concepts>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

// The typed half of the join DSL: adapters between the user's types and the interfaces of erased.h.

namespace weir::internal {

template <class T>
const void* erase_type(const T& object) {
  if constexpr (kIsOptional<T>) {
    return object.has_value() ? &*object : nullptr;
  } else {
    return &object;
  }
}

// Calls `use` with a `const T*`. For an optional T it points to a copy and is never null.
template <class T, class Use>
auto with_type(const void* erased, Use use) {
  const auto* plain = static_cast<const PlainOf<T>*>(erased);
  if constexpr (kIsOptional<T>) {
    const T copy = plain == nullptr ? T() : T(*plain);
    return use(&copy);
  } else {
    return use(plain);
  }
}

template <class T>
std::optional<T> take_erased(void* erased) {
  return erased == nullptr ? std::nullopt : std::optional<T>(std::move(*static_cast<T*>(erased)));
}

template <class K, class V>
class JoinInlet final : public Node, public Receiver<K, V> {
 public:
  explicit JoinInlet(ErasedReceiver receiver) : receiver_(std::move(receiver)) {}

  static std::unique_ptr<Node> connect(EmitterBase& parent, ErasedReceiver receiver,
                                       RawReceiver* raw) {
    auto inlet = make_node<JoinInlet>(std::move(receiver));
    static_cast<Emitter<K, V>&>(parent).add(*inlet, raw);
    return inlet;
  }
  void receive(const K* key, const V& value, Flow& flow) override {
    receiver_(record_of(key == nullptr ? nullptr : erase_type(*key), value), flow);
  }

 private:
  template <class T>
  static ErasedRecord record_of(const void* key, const T& value) {
    return {key, erase_type(value)};
  }
  template <class T>
  static ErasedRecord record_of(const void* key, const Change<T>& change) {
    return {key, erase_type(change.new_value), erase_type(change.old_value)};
  }

  ErasedReceiver receiver_;
};

template <class K, class V>
class StreamOutlet final : public ErasedEmitter {
 public:
  StreamOutlet(const NodeSlot& slot, Wiring& wiring) { wiring.set_emitter(slot.id, emitter_); }

  void forward(const void* key, void* value, void* /*old_value*/, Flow& flow) override {
    with_type<K>(key, [&](const K* typed) {
      if constexpr (kIsOptional<V>) {
        emitter_.forward(typed, take_erased<PlainOf<V>>(value), flow);
      } else {
        emitter_.forward(typed, *static_cast<const V*>(value), flow);
      }
    });
  }

 private:
  Emitter<K, V> emitter_;
};

// Writes through the node's store if it has one.
template <class K, class V>
class TableOutlet final : public ErasedEmitter {
 public:
  TableOutlet(const NodeSlot& slot, Wiring& wiring) {
    wiring.set_emitter(slot.id, emitter_);
    if constexpr (Serdeable<V>) {
      if (!slot.stores.empty()) {
        StoreCache& cache = wiring.store(slot.stores.front());
        auto store = make_node<TableStoreNode<K, V>>(NodeSite{wiring.task(), slot.name}, cache,
                                                     slot.sends_old_values, cache.is_caching());
        emitter_.add(*store, nullptr);
        wiring.set_emitter(slot.id, store->emitter());
        store_ = std::move(store);
      }
    }
  }

  void forward(const void* key, void* value, void* old_value, Flow& flow) override {
    emitter_.forward(static_cast<const K*>(key), {take_erased<V>(value), take_erased<V>(old_value)},
                     flow);
  }

 private:
  Emitter<K, Change<V>> emitter_;
  std::unique_ptr<Node> store_;
};

template <class Outlet>
std::unique_ptr<ErasedEmitter> create_outlet(const NodeSlot& slot, Wiring& wiring) {
  return std::unique_ptr<ErasedEmitter>(new Outlet(slot, wiring));
}

template <class Adapter, class F>
JoinFunction join_function(F function, bool needs_key) {
  return {[function = std::move(function)] {
            return std::unique_ptr<ErasedFunction>(new Adapter(function));
          },
          needs_key};
}

template <class LeftKey, class RightKey>
constexpr void require_same_join_key() {
  static_assert(std::is_same_v<LeftKey, RightKey>,
                "both sides of a join need the same key type: convert the key with select_key(), "
                "or return the table's key type from the key function");
}

template <class F, class... Args>
concept ReturnsValue = std::invocable<F&, Args...> && !std::is_void_v<UsersResult<F, Args...>>;
template <class F, class K, class Left, class Right>
concept JoinsWithKey = !std::invocable<F&, Left, Right> && ReturnsValue<F, const K&, Left, Right>;

// A joiner of the plain values L and R. K is the key type of the left side.
template <JoinKind Kind, class K, class L, class R, class F>
class Joiner {
  using Left = std::conditional_t<Kind == JoinKind::kOuter, const L*, const L&>;
  using Right = std::conditional_t<Kind == JoinKind::kInner, const R&, const R*>;
  static constexpr bool kTakesKey = !std::invocable<F&, Left, Right>;

  template <class Parameter>
  static Parameter argument(const void* value) {
    if constexpr (std::is_pointer_v<Parameter>) {
      return static_cast<Parameter>(value);
    } else {
      return *static_cast<std::remove_reference_t<Parameter>*>(value);
    }
  }
  static auto apply([[maybe_unused]] F& function, [[maybe_unused]] const K* key,
                    [[maybe_unused]] const void* left, [[maybe_unused]] const void* right) {
    if constexpr (ReturnsValue<F, Left, Right>) {
      return invoke_users(function, argument<Left>(left), argument<Right>(right));
    } else if constexpr (JoinsWithKey<F, K, Left, Right>) {
      return invoke_users(function, *key, argument<Left>(left), argument<Right>(right));
    } else {
      static_assert(sizeof(F*) == 0,
                    "a joiner takes ([key,] left, right) and returns the joined value: (const L&, "
                    "const R&) in an inner join, "
                    "(const L&, const R*) in a left join, (const L*, const R*) in an outer join");
      return 0;
    }
  }

 public:
  using Value = Owned<decltype(apply(std::declval<F&>(), nullptr, nullptr, nullptr))>;
  using Plain = PlainOf<Value>;

  static JoinOutput to_stream(F function) {
    return {Kind, join_function<Adapter>(std::move(function), kTakesKey && !kIsOptional<K>),
            create_outlet<StreamOutlet<K, Value>>};
  }
  static JoinOutput to_table(F function, const TableStore<K, Plain>& store) {
    return {Kind, join_function<Adapter>(std::move(function), false),
            create_outlet<TableOutlet<K, Plain>>, store.declaration()};
  }

 private:
  class Adapter final : public ErasedFunctionOf<Plain> {
   public:
    explicit Adapter(const F& function) : function_(function) {}
    void* invoke(const void* key, const void* first, const void* second,
                 const Flow& /*flow*/) override {
      return with_type<K>(kTakesKey ? key : nullptr, [&](const K* typed) {
        return this->keep(apply(function_, typed, first, second));
      });
    }

   private:
    F function_;
  };
};

// A function that computes the key of a table from a record with a plain value V.
template <class TableKey, class K, class V, class F>
class KeyFunction final : public ErasedFunctionOf<Owned<PlainOf<Owned<ResultOf<F, K, V>>>>> {
 public:
  explicit KeyFunction(const F& function) : function_(function) {}

  static JoinFunction of(F function) {
    require_same_join_key<Owned<PlainOf<Owned<ResultOf<F, K, V>>>>, TableKey>();
    return join_function<KeyFunction>(std::move(function), kNeedsKey<F, K, V>);
  }
  void* invoke(const void* key, const void* first, const void* /*second*/,
               const Flow& flow) override {
    return with_type<K>(key, [&](const K* typed) {
      return this->keep(call(function_, typed, *static_cast<const V*>(first), flow.record));
    });
  }

 private:
  F function_;
};

// The end of the validity of a left record with a plain value V.
template <class K, class V, class F>
class UntilFunction final : public ErasedFunctionOf<ExactTime> {
 public:
  explicit UntilFunction(const F& function) : function_(function) {}

  void* invoke(const void* key, const void* first, const void* /*second*/,
               const Flow& flow) override {
    return with_type<K>(key, [&](const K* typed) {
      const auto time = call(function_, typed, *static_cast<const V*>(first), flow.record);
      const ExactTime until = internal::to_exact_time(time);
      // A type without fractions stands for the whole millisecond.
      constexpr bool kIsWhole = std::is_integral_v<decltype(time)> ||
                                std::is_convertible_v<decltype(time), MillisecondTime>;
      return keep(ExactTime{until.timestamp, kIsWhole ? ExactTime::kNanosMax : until.nanos});
    });
  }

 private:
  F function_;
};

template <class K, class V, TimeFunction<K, V> F>
JoinValidity join_validity(const JoinUntil<F>& bounds) {
  return {join_function<UntilFunction<K, V, F>>(bounds.until, false), bounds.grace.period.count()};
}
template <class K, class V>
JoinValidity join_validity(JoinForever /*bounds*/) {
  return {};
}

template <class Bounds, class K, class V>
concept ValidityBounds = requires(const Bounds& bounds) { join_validity<K, V>(bounds); };

}  // namespace weir::internal
