#include <weir/operators/internal/emit_on_change.h>

namespace weir::internal {

EmitOnChangeCore::EmitOnChangeCore(const NodeSlot& slot, Wiring& wiring)
    : site_{wiring.task(), slot.name},
      opened_(wiring.operator_time("weir:opened")),
      closed_(wiring.operator_time("weir:closed")) {
  for (NodeId id = 0; id < slot.id && first_ == nullptr; ++id) {
    first_ = dynamic_cast<const EmitOnChangeCore*>(wiring.node(id));
  }
}

bool EmitOnChangeCore::init() {
  if (first_ != nullptr) {
    has_crashed_ = first_->has_crashed_;
    return false;
  }
  has_crashed_ = opened_ != closed_;
  if (site_.task.exposes_aborted_output()) {
    ++opened_;
    site_.task.set_awaits_commit(true);  // before there is any output
  }
  return false;
}

void EmitOnChangeCore::close() {
  if (!is_recovering()) {
    closed_ = opened_;
  }
}

}  // namespace weir::internal
