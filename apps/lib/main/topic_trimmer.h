#pragma once

#include <weir/operators/app.h>
#include <weir/operators/internal/user_topics.h>
#include <weir/runtime/thread_annotations.h>

#include <set>
#include <string>
#include <thread>

namespace weir::main_program {

// Deletes the records of an application's topics in memory that all their readers have committed.
// The input of a global table has no commits, and is kept.
//
// Threading: thread-safe; it has a thread of its own. It borrows `admin` and `app`.
class TopicTrimmer {
 public:
  // `received`: the topics that have a TopicReceiver. No other one may be opened later.
  TopicTrimmer(Admin& admin, const App& app, const internal::UserTopics& topics,
               std::set<std::string> received);
  ~TopicTrimmer();
  TopicTrimmer(const TopicTrimmer&) = delete;
  TopicTrimmer& operator=(const TopicTrimmer&) = delete;

 private:
  bool wait();
  Status trim(const std::string& topic);

  Admin& admin_;
  const App& app_;
  const std::set<std::string> received_;
  std::set<std::string> inputs_;
  std::set<std::string> trimmed_;
  Mutex mutex_;
  CondVar stopped_;
  bool is_stopping_ WEIR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace weir::main_program
