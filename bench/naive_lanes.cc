#include "bench/naive_lanes.h"

#include <weir/runtime/thread_annotations.h>

#include <boost/asio/post.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/thread_pool.hpp>
#include <fmt/format.h>
#include <tbb/task_group.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <thread>
#include <utility>
#include <vector>

namespace weir::bench {
namespace {

class Threads final : public NaiveLanes {
 public:
  Threads(std::uint32_t sessions, OrderCheck& order) : order_(order), lanes_(sessions) {
    for (Lane& lane : lanes_) {
      lane.thread = std::thread([this, &lane] { run(lane); });
    }
  }
  ~Threads() override { finish(); }

  void push(std::uint32_t session, const RecordView* record) override {
    Lane& lane = lanes_[session];
    {
      const MutexLock lock(lane.mutex);
      lane.queue.push_back(record);
    }
    lane.condition.notify_one();
  }
  void finish() override {
    for (Lane& lane : lanes_) {
      if (lane.thread.joinable()) {
        push(static_cast<std::uint32_t>(&lane - lanes_.data()), nullptr);
        lane.thread.join();
      }
    }
  }

 private:
  struct Lane {
    Mutex mutex;
    CondVar condition;
    std::deque<const RecordView*> queue WEIR_GUARDED_BY(mutex);  // null ends the thread
    std::thread thread;
  };
  static const RecordView* pop(Lane& lane) {
    const MutexLock lock(lane.mutex);
    while (lane.queue.empty()) {
      lane.condition.wait(lane.mutex);
    }
    const RecordView* const record = lane.queue.front();
    lane.queue.pop_front();
    return record;
  }
  void run(Lane& lane) {
    while (const RecordView* const record = pop(lane)) {
      order_.take(message_of(*record));
    }
  }

  OrderCheck& order_;
  std::vector<Lane> lanes_;
};

class Strands final : public NaiveLanes {
 public:
  Strands(std::uint32_t sessions, OrderCheck& order)
      : order_(order), pool_(std::max(1U, std::thread::hardware_concurrency())) {
    strands_.reserve(sessions);
    for (std::uint32_t session = 0; session < sessions; ++session) {
      strands_.emplace_back(pool_.get_executor());
    }
  }
  void push(std::uint32_t session, const RecordView* record) override {
    boost::asio::post(strands_[session], [this, record] { order_.take(message_of(*record)); });
  }
  void finish() override { pool_.join(); }

 private:
  OrderCheck& order_;
  boost::asio::thread_pool pool_;
  std::vector<boost::asio::strand<boost::asio::thread_pool::executor_type>> strands_;
};

class Tasks final : public NaiveLanes {
 public:
  Tasks(std::uint32_t sessions, OrderCheck& order) : order_(order), lanes_(sessions) {}
  ~Tasks() noexcept override { finish(); }
  void push(std::uint32_t session, const RecordView* record) override {
    Lane& lane = lanes_[session];
    {
      const MutexLock lock(lane.mutex);
      lane.queue.push_back(record);
    }
    tasks_.run([this, &lane] { run_next(lane); });
  }
  void finish() override { tasks_.wait(); }

 private:
  struct Lane {
    Mutex mutex;
    std::deque<const RecordView*> queue WEIR_GUARDED_BY(mutex);
  };
  // Under the lock, or the next task would overtake.
  void run_next(Lane& lane) {
    const MutexLock lock(lane.mutex);
    order_.take(message_of(*lane.queue.front()));
    lane.queue.pop_front();
  }

  OrderCheck& order_;
  std::vector<Lane> lanes_;
  tbb::task_group tasks_;
};

Status push_all(RecordSource& source, NaiveLanes& lanes, std::uint64_t messages,
                std::deque<RecordBlock>& held) {
  constexpr auto kPatience = std::chrono::seconds(60);
  std::uint64_t seen = 0;
  while (seen < messages) {
    WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, source.poll(kPatience));
    if (blocks.empty()) {
      return Error(Errc::kTimedOut, fmt::format("{} of {} messages came", seen, messages));
    }
    for (RecordBlock& block : blocks) {
      WEIR_TRY(block.status);
      held.push_back(std::move(block));
      for (const RecordView& record : held.back().records) {
        lanes.push(message_of(record).session, &record);
      }
      seen += held.back().records.size();
    }
  }
  return {};
}

}  // namespace

std::unique_ptr<NaiveLanes> thread_per_session(std::uint32_t sessions, OrderCheck& order) {
  return std::make_unique<Threads>(sessions, order);
}

std::unique_ptr<NaiveLanes> strand_per_session(std::uint32_t sessions, OrderCheck& order) {
  return std::make_unique<Strands>(sessions, order);
}

std::unique_ptr<NaiveLanes> task_per_record(std::uint32_t sessions, OrderCheck& order) {
  return std::make_unique<Tasks>(sessions, order);
}

Status run_naive(RecordSource& source, NaiveLanes& lanes, std::uint64_t messages) {
  std::deque<RecordBlock> held;
  Status pushed = push_all(source, lanes, messages, held);
  lanes.finish();
  return pushed;
}

}  // namespace weir::bench
