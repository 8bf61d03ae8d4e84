// Drops the records whose key was seen in the last day.
#include <weir/main.h>

constexpr weir::KvStore<std::string, std::int64_t> kSeen{"seen"};

class Dedup : public weir::Processor<std::string, std::string> {  // or <K, V, KOut, VOut>
 public:
  void init(Context& context) override {
    context_ = &context;
    seen_ = context.store(kSeen);
    context.schedule(std::chrono::hours(1), weir::PunctuationType::kStreamTime,
                     [this](weir::Timestamp now) { expire(now - 86'400'000); });
  }
  void process(const Input& record) override {
    if (!seen_.put_if_absent(record.key, record.timestamp).has_value()) {
      context_->forward(record);
    }
  }

 private:
  void expire(weir::Timestamp limit) {
    seen_.for_each([&](const std::string& key, std::int64_t first_seen, weir::Timestamp) {
      if (first_seen < limit) {
        seen_.erase(key);
      }
    });
  }

  Context* context_ = nullptr;
  weir::KeyValueStoreView<std::string, std::int64_t> seen_;
};

int main(int argc, char** argv) {
  weir::StreamBuilder builder;
  builder.from(weir::Topic<std::string, std::string>{"visits"})
      .process([] { return std::make_unique<Dedup>(); }, kSeen)
      .to("first-visits");
  return weir::run_main(argc, argv, std::move(builder).build(), {.application_id = "first-visits"});
}
