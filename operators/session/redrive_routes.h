#pragma once

#include <weir/operators/dead_letters.h>

#include <functional>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace weir::internal {

bool is_of_export(const StoredDeadLetter& letter);

// Chooses the topic to which a dead-letter record is sent, and warns of choices that the
// operator may not expect. It writes nothing.
//
// Threading: not thread-safe. It borrows the log.
class RedriveRoutes {
 public:
  struct Route {
    std::string topic = {};
    std::string obstacle = {};  // why nobody would read the record; empty if it can be sent
    std::string warning = {};
  };

  using OnWarning = std::function<void(const std::string&)>;

  RedriveRoutes(Backend& log, RedriveTarget target, OnWarning on_warning)
      : log_(log), target_(target), on_warning_(std::move(on_warning)) {}

  // Requires: the record has a source.
  Result<Route> route_of(const StoredDeadLetter& letter);
  // Call for each record that is sent, or would be.
  void note_sent(const StoredDeadLetter& letter, const Route& route);
  std::vector<RedriveDestination> destinations() const;
  // Reports each text once.
  void warn(const std::string& text);

 private:
  Result<Route> choose(const StoredDeadLetter& letter);
  Result<bool> is_reader(const std::string& group, const std::string& source);
  bool has_several_readers(const std::string& application, const std::string& source);

  Backend& log_;
  RedriveTarget target_;
  OnWarning on_warning_;
  // By group, source, and whether the record is of an export that accepts redrives.
  std::map<std::tuple<std::string, std::string, bool>, Route> routes_;
  std::map<std::string, RedriveDestination> destinations_;  // by topic
  std::set<std::string> warnings_;
};

}  // namespace weir::internal
