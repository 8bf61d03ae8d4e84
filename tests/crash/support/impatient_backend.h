#pragma once

#include <weir/runtime/backend.h>

namespace weir::crash {

// Shortens max.block.ms. After a simulated power cut a sink would otherwise wait a minute of real
// time for the end of a transaction. On the simulated disk nothing else blocks.
class ImpatientBackend final : public Backend {
 public:
  explicit ImpatientBackend(Backend& inner) : inner_(inner) {}

  Admin& admin() override { return inner_.admin(); }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override {
    return inner_.make_source(options);
  }
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override {
    SinkOptions impatient = options;
    impatient.block_max = std::chrono::milliseconds(50);
    return inner_.make_sink(impatient);
  }
  Result<std::unique_ptr<Group>> make_group(const std::string& group_id) override {
    return inner_.make_group(group_id);
  }

 private:
  Backend& inner_;
};

}  // namespace weir::crash
