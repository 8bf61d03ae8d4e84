#pragma once

#include "log/coordinator/transaction/connection_number.h"

#include <weir/runtime/thread_annotations.h>
#include <weir/runtime/types.h>

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace weir::log::broker {

// Finds the group member that a restarted process has left behind (ADR 0018).
//
// The client id of a Weir application has the id of its state directory, which only one process can
// hold. A member is therefore dead if its connection has closed and its client id joins again. A
// member that is connected stays, because the directory may have been copied.
//
// Bounds:    one member for each connection, and 10,000 disconnected ones. Above that it forgets
//            those, and their sessions time out.
// Threading: thread-safe.
class ProcessMembers {
 public:
  // Call for each request that a dynamic member sends to stay in its group.
  void note(ConnectionNumber connection, const std::string& group, std::string_view client_id,
            const std::string& member_id) {
    const std::string_view process = process_of(client_id);
    if (process.empty() || group.size() + process.size() + member_id.size() > kNameBytesMax) {
      return;
    }
    Key key(group, process);
    const MutexLock lock(mutex_);
    if (const auto found = disconnected_.find(key);
        found != disconnected_.end() && found->second == member_id) {
      disconnected_.erase(found);
    }
    connected_[connection] = {std::move(key), member_id};
  }

  void forget(ConnectionNumber connection) {
    const MutexLock lock(mutex_);
    connected_.erase(connection);
  }

  void disconnect(ConnectionNumber connection) {
    const MutexLock lock(mutex_);
    if (const auto closed = connected_.extract(connection); !closed.empty()) {
      if (disconnected_.size() >= kDisconnectedMax) {
        disconnected_.clear();
      }
      disconnected_[closed.mapped().first] = closed.mapped().second;
    }
  }

  // The id of the member that a new one with this client id replaces. It is returned only once.
  std::optional<std::string> take_predecessor(const std::string& group,
                                              std::string_view client_id) {
    const Key key(group, process_of(client_id));
    const MutexLock lock(mutex_);
    const auto found = disconnected_.extract(key);
    return found.empty() ? std::nullopt : std::optional(found.mapped());
  }

 private:
  using Key = std::pair<std::string, std::string>;  // the group, and process_of()
  static constexpr std::size_t kDisconnectedMax = 10'000;
  static constexpr std::size_t kNameBytesMax = 1'024;

  // GROUP/process/ID or APPLICATION/ID/ROLE, without what may follow the role. Empty for another
  // kind of client.
  static std::string_view process_of(std::string_view client_id) {
    constexpr std::string_view kProcess = "/process/";
    if (const std::size_t at = client_id.rfind(kProcess); at != std::string_view::npos) {
      return Uuid::parse(client_id.substr(at + kProcess.size())).ok() ? client_id : "";
    }
    const std::size_t id = client_id.find('/') + 1;
    const std::size_t role = client_id.find('/', id) + 1;
    return role > id && Uuid::parse(client_id.substr(id, role - id - 1)).ok()
               ? client_id.substr(0, client_id.find_first_of("/@", role))
               : "";
  }

  Mutex mutex_;
  std::map<ConnectionNumber, std::pair<Key, std::string>> connected_ WEIR_GUARDED_BY(mutex_);
  std::map<Key, std::string> disconnected_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log::broker
