#pragma once

#include <weir/runtime/backend.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace weir::test::event_time {

// One process's view of a log. A hook runs before each request, and can run other processes or end
// this one. The log cannot tell that from the same event just after the previous request.
//
// Threading: as the log, if the hook allows it. It borrows the log, and must outlive its clients.
class InterruptedBackend final : public Backend {
 public:
  enum class Call {
    kRead,
    kWrite,
    kCommit,  // a part of a commit, or a change of topics or members
  };
  using Hook = std::function<void(Call)>;

  InterruptedBackend(Backend& log, Hook hook);

  // The current request and all later ones fail without effect. The log's sinks and groups then
  // live as long as this object, so that their destructors abort, flush and leave nothing.
  void die() { is_dead_ = true; }
  bool is_dead() const { return is_dead_; }

  Admin& admin() override { return *admin_; }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override;
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override;
  Result<std::unique_ptr<Group>> make_group(const std::string& id) override;
  Result<std::unique_ptr<Group>> make_group_member(const std::string& id,
                                                   const GroupOptions& options) override;
  bool is_shared() const override { return log_.is_shared(); }

 private:
  class HookedAdmin;
  class HookedSource;
  class HookedSink;
  class HookedGroup;

  Status enter(Call call);

  Backend& log_;
  Hook hook_;
  std::unique_ptr<Admin> admin_;
  std::atomic<bool> is_dead_{false};
  std::vector<std::unique_ptr<RecordSink>> abandoned_sinks_;
  std::vector<std::unique_ptr<Group>> abandoned_groups_;
};

}  // namespace weir::test::event_time
