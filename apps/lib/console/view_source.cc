#include "apps/lib/console/view_source.h"

#include <weir/log/directory_holder.h>
#include <weir/registry/builtin_registry.h>

#include <utility>

namespace weir::console {
namespace {

class FixedViews final : public ViewSource {
 public:
  explicit FixedViews(LogView view) : view_(std::make_shared<LogView>(std::move(view))) {}

  Identity identity() const override {
    if (view_->cluster) {
      return {"cluster", view_->cluster->bootstrap_servers};
    }
    if (!view_->directory.empty()) {
      return {"directory", view_->directory};
    }
    return {dynamic_cast<log::KafkaBackend*>(view_->backend) != nullptr ? "cluster" : "other", ""};
  }

  Result<std::shared_ptr<const LogView>> view(ViewUse /*use*/) override {
    // Any use of a node's backend would wait for minutes until the node has joined.
    if (view_->shared != nullptr) {
      if (const Status ready = view_->shared->wait_until_ready([] { return true; }); !ready.ok()) {
        return Error(Errc::kUnavailable,
                     "this node has not joined its cluster yet, or has stopped; start the other "
                     "nodes, or see its log");
      }
    }
    return view_;
  }

 private:
  const std::shared_ptr<const LogView> view_;
};

}  // namespace

Result<LogView> make_view(Backend& backend, const ConsoleScope& scope) {
  LogView view{.backend = &backend,
               .embedded = dynamic_cast<log::EmbeddedLog*>(&backend),
               .shared = dynamic_cast<log::SharedLog*>(&backend),
               .server = scope.server,
               .cluster = scope.cluster,
               .schemas = scope.schema_registry,
               .state_directory = scope.state_directory};
  std::string own_state;
  if (view.shared != nullptr) {
    view.embedded = view.shared->embedded();
    own_state = view.shared->state_directory();
    if (const log::NodeAccess* const node = view.shared->node_access()) {
      view.cluster = *node;
    } else if (view.embedded == nullptr) {
      view.holder = log::holder_access(parent_path(own_state));
    }
  } else if (view.embedded != nullptr) {
    own_state = view.embedded->state_directory();
  }
  view.directory = own_state.empty() ? "" : parent_path(own_state);
  for (const App* const app : scope.apps) {
    view.schemas = view.schemas != nullptr ? view.schemas : app->options().schema_registry;
    if (view.state_directory.empty()) {
      view.state_directory = app->options().state_dir;
    }
  }
  if (view.state_directory.empty()) {
    view.state_directory = own_state;
  }
  if (view.schemas == nullptr) {
    WEIR_TRY_ASSIGN(view.schemas, open_builtin_registry(backend, {.creates_topic = false}));
  }
  return view;
}

Result<std::unique_ptr<ViewSource>> make_fixed_views(Backend& backend, const ConsoleScope& scope) {
  WEIR_TRY_ASSIGN(LogView view, make_view(backend, scope));
  return std::unique_ptr<ViewSource>(std::make_unique<FixedViews>(std::move(view)));
}

}  // namespace weir::console
