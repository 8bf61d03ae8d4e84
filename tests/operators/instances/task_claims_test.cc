#include "operators/instances/task_claims.h"

#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <list>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

// Instances with one thread each take their steps in a random order, on one topic and one group.
namespace weir::internal::task_claims_test {
namespace {

constexpr int kTasks = 7;

class Model {
 public:
  explicit Model(int seed) : rng_(static_cast<std::uint64_t>(seed)) {}

  void disturb() {
    const std::uint64_t event = rng_.below(5);
    if (instances_.size() < 2 || (event == 0 && instances_.size() < 5)) {
      start();
    } else if (event == 1) {
      members_.erase(pick()->member_id);  // it continues until it notices
    } else if (event == 2) {
      const auto crashed = pick();
      members_.erase(crashed->member_id);
      instances_.erase(crashed);
    } else if (!delayed_.empty()) {
      topic_.push_back(delayed_.back());
      delayed_.pop_back();
    }
  }

  void step(bool is_reliable) {
    Instance& instance = *pick();
    switch (rng_.below(5)) {
      case 0:
        return read(instance);
      case 1:
        return describe(instance);
      case 2:
        return write(instance, is_reliable);
      case 3:
        return run_thread(instance);
      default:
        instance.claims.decide();
    }
  }

  // Of the members of the group, whose commits it accepts.
  std::map<TaskId, int> runners() const {
    std::map<TaskId, int> counts;
    for (const Instance& instance : instances_) {
      for (const TaskId& task : instance.running) {
        counts[task] += members_.contains(instance.member_id) ? 1 : 0;
      }
    }
    return counts;
  }
  std::size_t spread() const {
    const auto [least, most] = std::ranges::minmax_element(
        instances_, {}, [](const Instance& instance) { return instance.running.size(); });
    return most->running.size() - least->running.size();
  }
  std::size_t records() const { return topic_.size(); }

 private:
  struct Instance {
    TaskClaims claims{1};
    std::string member_id;
    std::size_t position = 0;
    std::set<TaskId> running;
  };

  std::list<Instance>::iterator pick() {
    return std::next(instances_.begin(),
                     static_cast<std::ptrdiff_t>(rng_.below(instances_.size())));
  }
  void start() {
    std::vector<TaskSpec> tasks;
    for (int p = 0; p < kTasks; ++p) {
      const TopicPartition input{"in", PartitionId(p)};
      tasks.push_back({.id = {0, PartitionId(p)}, .inputs = {input}, .lead = input});
    }
    Instance& instance = instances_.emplace_back();
    instance.claims.set_tasks(std::move(tasks));
    instance.claims.set_states({});
    restart_reader(instance);
  }
  void restart_reader(Instance& instance) {
    instance.position = topic_.size();
    instance.claims.restart_reader(Offset(std::ssize(topic_)));
  }
  void read(Instance& instance) {
    if (instance.position < topic_.size()) {
      const auto message = decode_assignment_message(topic_[instance.position++]);
      if (message.has_value() && message->report.has_value()) {
        instance.claims.receive(*message->report);
      }
      instance.claims.advance_reader(Offset(static_cast<std::int64_t>(instance.position)));
    }
  }
  void describe(Instance& instance) const {
    GroupView view;
    view.is_stable = true;
    for (const std::string& id : members_) {
      view.members.push_back(
          {.member_id = id, .producer_id = id, .instance = {}, .makes_claims = true});
    }
    instance.claims.set_view(std::move(view));
  }
  // A write that fails can be stored at any later time.
  void write(Instance& instance, bool is_reliable) {
    const AssignmentMessage message{.layout = instance.claims.layout(),
                                    .report = instance.claims.next_report()};
    if (!message.report.has_value()) {
      return;
    }
    if (is_reliable || rng_.chance(9, 10)) {
      topic_.push_back(encode_assignment_message(message));
    } else {
      delayed_.push_back(encode_assignment_message(message));
      restart_reader(instance);
    }
  }
  void run_thread(Instance& instance) {
    if (!members_.contains(instance.member_id)) {
      instance.member_id = std::to_string(rng_.below(1000)) + "-" + std::to_string(++joins_);
      members_.insert(instance.member_id);
      instance.claims.set_member(0, instance.member_id);
    }
    instance.running = instance.claims.take(0);
    instance.claims.keep(0, instance.running);
  }

  Rng rng_;
  std::list<Instance> instances_;
  std::set<std::string> members_;
  std::vector<std::string> topic_;
  std::vector<std::string> delayed_;
  int joins_ = 0;
};

void run_disturbed(Model& model) {
  for (int step = 0; step < 3000; ++step) {
    if (step % 100 == 0) {
      model.disturb();
    }
    model.step(false);
    for (const auto& [task, runners] : model.runners()) {
      ASSERT_LE(runners, 1) << task.to_string() << " at step " << step;
    }
  }
}

void run_calm(Model& model, int steps) {
  for (; steps > 0; --steps) {
    model.step(true);
  }
}

TEST(TaskClaims, NoTaskHasTwoRunnersAndInTheEndEachHasOne) {
  for (int seed = 0; seed < testing::rounds(8, 1000); ++seed) {
    SCOPED_TRACE(seed);
    Model model(seed);
    run_disturbed(model);

    run_calm(model, 3000);
    const std::map<TaskId, int> runners = model.runners();
    EXPECT_EQ(std::ranges::count_if(runners, [](const auto& task) { return task.second == 1; }),
              kTasks);
    EXPECT_LE(model.spread(), 1U);

    const std::size_t records = model.records();
    run_calm(model, 300);
    EXPECT_EQ(model.records(), records);
  }
}

TEST(TaskClaims, AThreadThatHangsOutsideTheGroupDoesNotStopItsSiblings) {
  const TopicPartition input{"in", PartitionId(0)};
  const TaskId task{0, PartitionId(0)};
  TaskClaims claims(2);
  claims.set_tasks({{.id = task, .inputs = {input}, .lead = input}});
  claims.set_states({});
  claims.set_member(0, "hung");
  claims.set_member(1, "alive");
  claims.grant(0, {task});
  claims.restart_reader(Offset(0));
  GroupView view;
  view.is_stable = true;
  view.members = {{.member_id = "alive", .producer_id = {}, .instance = {}, .makes_claims = true}};

  claims.set_view(view);
  claims.decide();
  claims.receive(claims.next_report().value_or(InstanceReport()));
  claims.set_view(view);
  claims.decide();

  EXPECT_EQ(claims.take(1), std::set{task});
}

}  // namespace
}  // namespace weir::internal::task_claims_test
