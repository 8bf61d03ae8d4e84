#include <weir/runtime/crc32c.h>
#include <weir/runtime/rng.h>
#include <weir/runtime/testing/memory_object_store.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <array>
#include <atomic>
#include <deque>
#include <utility>

namespace weir::testing {

// Threading: thread-safe.
struct MemoryBucket::State {
  struct Object {
    std::string bytes;
    Timestamp modified_ms = 0;
  };
  struct Write {
    std::string key;
    std::optional<std::string> bytes;  // nullopt: a removal
    PutCondition condition;
  };
  struct Planned {
    std::uint64_t call = 0;
    Fault fault = Fault::kNone;
    bool crashes = false;
  };

  explicit State(const Clock& time) : clock(time) {}

  static std::string version_of(std::string_view bytes) {
    return fmt::format("{:08x}-{:x}-{}", crc32c(bytes), std::hash<std::string_view>{}(bytes),
                       bytes.size());
  }

  Status apply(Write write) WEIR_REQUIRES(mutex) {
    const auto found = objects.find(write.key);
    const auto kind = ignores_conditions ? PutCondition::Kind::kAlways : write.condition.kind;
    if (kind == PutCondition::Kind::kIfAbsent && found != objects.end()) {
      return Error(Errc::kExists, fmt::format("object {} exists", write.key));
    }
    if (kind == PutCondition::Kind::kIfVersion &&
        (found == objects.end() || version_of(found->second.bytes) != write.condition.version)) {
      return Error(Errc::kFenced, fmt::format("object {} has another version", write.key));
    }
    if (write.bytes) {
      objects[write.key] = {std::move(*write.bytes), clock.now()};
    } else {
      objects.erase(write.key);
    }
    return {};
  }

  const Clock& clock;
  Mutex mutex;
  std::map<std::string, Object> objects WEIR_GUARDED_BY(mutex);
  std::deque<Write> late WEIR_GUARDED_BY(mutex);
  FaultHook hook WEIR_GUARDED_BY(mutex);
  Rng rng WEIR_GUARDED_BY(mutex){0};
  double probability WEIR_GUARDED_BY(mutex) = 0;
  std::optional<Planned> planned WEIR_GUARDED_BY(mutex);
  std::optional<Error> outage WEIR_GUARDED_BY(mutex);
  bool ignores_conditions WEIR_GUARDED_BY(mutex) = false;
  std::uint64_t calls WEIR_GUARDED_BY(mutex) = 0;
  std::array<std::uint64_t, 6> calls_by_operation WEIR_GUARDED_BY(mutex) = {};
};

class MemoryBucket::Client final : public ObjectStore {
 public:
  Client(std::shared_ptr<State> state, std::string url)
      : state_(std::move(state)), url_(std::move(url)) {}

  std::string url() const override { return url_; }

  Result<std::string> put(const std::string& key, std::string_view bytes,
                          const PutCondition& condition) override {
    WEIR_TRY(write(Operation::kPut, {key, std::string(bytes), condition}));
    return State::version_of(bytes);
  }

  Status upload(const std::string& key, const ObjectSource& source) override {
    WEIR_TRY_ASSIGN(std::string bytes, source.read(0, source.size));
    return write(Operation::kUpload, {key, std::move(bytes), {}});
  }

  Result<StoredObject> get(const std::string& key) override {
    WEIR_TRY_ASSIGN(std::string bytes, read(Operation::kGet, key, 0, SIZE_MAX));
    std::string version = State::version_of(bytes);
    return StoredObject{std::move(bytes), std::move(version)};
  }

  Result<std::string> get_range(const std::string& key, std::uint64_t position,
                                std::size_t length) override {
    return read(Operation::kGetRange, key, position, length);
  }

  Result<ObjectPage> list(const std::string& prefix, const std::string& token) override {
    constexpr std::size_t kPageObjects = 100;
    WEIR_TRY_ASSIGN(const Fault fault, begin(Operation::kList, prefix));
    WEIR_TRY(reply(fault, prefix));
    const MutexLock lock(state_->mutex);
    ObjectPage page;
    for (auto at = state_->objects.lower_bound(token.empty() ? prefix : token);
         at != state_->objects.end() && at->first.starts_with(prefix); ++at) {
      if (page.objects.size() == kPageObjects) {
        page.next = at->first;
        break;
      }
      page.objects.push_back({at->first, at->second.bytes.size(), at->second.modified_ms});
    }
    return page;
  }

  Status remove(const std::string& key) override {
    return write(Operation::kRemove, {key, std::nullopt, {}});
  }

  void cancel() override { cancelled_ = true; }

 private:
  // Counts the call and chooses its fault. Fails if the request does not reach the bucket.
  Result<Fault> begin(Operation operation, const std::string& key) {
    if (cancelled_) {
      return Error(Errc::kClosed, fmt::format("{} is closed", url_));
    }
    if (crashed_) {
      return lost_request(key);
    }
    const FaultHook hook = [this] {
      const MutexLock lock(state_->mutex);
      return state_->hook;
    }();
    Fault fault = hook ? hook(operation, key) : Fault::kNone;
    const MutexLock lock(state_->mutex);
    ++state_->calls_by_operation[static_cast<std::size_t>(operation)];
    if (const std::uint64_t call = state_->calls++;
        state_->planned && state_->planned->call == call) {
      fault = state_->planned->fault;
      crashed_ = state_->planned->crashes;
    } else if (state_->probability > 0 && state_->rng.unit() < state_->probability) {
      fault = static_cast<Fault>(1 + state_->rng.below(3));
    }
    if (state_->outage) {
      return *state_->outage;
    }
    return fault == Fault::kLoseRequest ? Result<Fault>(lost_request(key)) : fault;
  }

  Error lost_request(const std::string& key) const {
    return {Errc::kUnavailable, fmt::format("{}/{}: the request was lost", url_, key)};
  }

  Status reply(Fault fault, const std::string& key) const {
    if (fault == Fault::kNone) {
      return {};
    }
    return Error(Errc::kTimedOut, fmt::format("{}/{}: no reply", url_, key));
  }

  Status write(Operation operation, State::Write change) {
    const std::string key = change.key;
    WEIR_TRY(check_object_key(key));
    WEIR_TRY_ASSIGN(const Fault fault, begin(operation, key));
    const MutexLock lock(state_->mutex);
    Status applied;
    if (fault == Fault::kApplyLate) {
      state_->late.push_back(std::move(change));
    } else {
      applied = state_->apply(std::move(change));
    }
    WEIR_TRY(reply(fault, key));
    return applied;
  }

  Result<std::string> read(Operation operation, const std::string& key, std::uint64_t position,
                           std::size_t length) {
    WEIR_TRY(check_object_key(key));
    WEIR_TRY_ASSIGN(const Fault fault, begin(operation, key));
    WEIR_TRY(reply(fault, key));
    const MutexLock lock(state_->mutex);
    const auto found = state_->objects.find(key);
    if (found == state_->objects.end()) {
      return Error(Errc::kNotFound, fmt::format("{}/{} does not exist", url_, key));
    }
    const std::string& bytes = found->second.bytes;
    return position < bytes.size() ? bytes.substr(position, length) : std::string();
  }

  const std::shared_ptr<State> state_;
  const std::string url_;
  std::atomic<bool> cancelled_{false};
  std::atomic<bool> crashed_{false};
};

MemoryBucket::MemoryBucket(const Clock& clock) : state_(std::make_shared<State>(clock)) {}

std::shared_ptr<ObjectStore> MemoryBucket::connect(std::string url) {
  return std::make_shared<Client>(state_, std::move(url));
}

void MemoryBucket::set_fault_hook(FaultHook hook) {
  const MutexLock lock(state_->mutex);
  state_->hook = std::move(hook);
}

void MemoryBucket::set_random_faults(std::uint64_t seed, double probability) {
  const MutexLock lock(state_->mutex);
  state_->rng = Rng(seed);
  state_->probability = probability;
}

void MemoryBucket::fail_at(std::uint64_t call, Fault fault) {
  const MutexLock lock(state_->mutex);
  state_->planned = State::Planned{state_->calls + call, fault, false};
}

void MemoryBucket::crash_at(std::uint64_t call, Fault fault) {
  const MutexLock lock(state_->mutex);
  state_->planned = State::Planned{state_->calls + call, fault, true};
}

bool MemoryBucket::has_failed() const {
  const MutexLock lock(state_->mutex);
  return state_->planned && state_->planned->call < state_->calls;
}

void MemoryBucket::set_outage(std::optional<Error> error) {
  const MutexLock lock(state_->mutex);
  state_->outage = std::move(error);
}

void MemoryBucket::set_ignores_conditions(bool ignores) {
  const MutexLock lock(state_->mutex);
  state_->ignores_conditions = ignores;
}

std::size_t MemoryBucket::apply_late_writes(std::size_t count) {
  const MutexLock lock(state_->mutex);
  std::size_t taken = 0;
  for (; taken < count && !state_->late.empty(); ++taken) {
    state_->apply(std::move(state_->late.front())).ignore("its client has given up");
    state_->late.pop_front();
  }
  return taken;
}

std::uint64_t MemoryBucket::calls() const {
  const MutexLock lock(state_->mutex);
  return state_->calls;
}

std::uint64_t MemoryBucket::calls(Operation operation) const {
  const MutexLock lock(state_->mutex);
  return state_->calls_by_operation[static_cast<std::size_t>(operation)];
}

std::map<std::string, std::string> MemoryBucket::objects() const {
  const MutexLock lock(state_->mutex);
  std::map<std::string, std::string> all;
  for (const auto& [key, object] : state_->objects) {
    all.emplace(key, object.bytes);
  }
  return all;
}

void MemoryBucket::set_object(const std::string& key, std::string bytes) {
  const MutexLock lock(state_->mutex);
  state_->objects[key] = {std::move(bytes), state_->clock.now()};
}

void MemoryBucket::erase_object(const std::string& key) {
  const MutexLock lock(state_->mutex);
  state_->objects.erase(key);
}

}  // namespace weir::testing
