#pragma once

#include "tests/operators/support/embedded_log_world.h"

#include <memory>
#include <string>

namespace weir::test {

// An EmbeddedLogWorld whose log claims to be used by other processes too.
struct SharedLogWorld : EmbeddedLogWorld, Backend {
  SharedLogWorld() { backend = this; }

  bool is_shared() const override { return claims_to_be_shared; }
  Admin& admin() override { return embedded->admin(); }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& settings) override {
    return embedded->make_source(settings);
  }
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& settings) override {
    return embedded->make_sink(settings);
  }
  Result<std::unique_ptr<Group>> make_group(const std::string& id) override {
    return embedded->make_group(id);
  }
  Result<std::unique_ptr<Group>> make_group_member(const std::string& id,
                                                   const GroupOptions& settings) override {
    return embedded->make_group_member(id, settings);
  }

  bool claims_to_be_shared = true;
};

}  // namespace weir::test
