#include "tests/cluster/sim/sim_disk.h"

namespace weir::log::sim {

void SimDisk::submit(IoRequest request, std::function<void(Status)> done) {
  waiting_.push_back({std::move(request), std::move(done)});
  if (thread_ == nullptr) {
    complete_next();
  } else {
    thread_->post_after(simulation_.between(latency_ / 10, latency_), [this] { complete_next(); });
  }
}

void SimDisk::complete_next() {
  if (waiting_.empty()) {
    return;
  }
  Submitted next = std::move(waiting_.front());
  waiting_.pop_front();
  // The write-ahead log submits the zeros of a new file too. Those are written.
  if (drops_writes_ && next.request.bytes.bytes.find_first_not_of('\0') != ByteView::npos) {
    next.done(Status());
  } else {
    MemoryFileSystem::submit(std::move(next.request), std::move(next.done));
  }
}

void SimDisk::complete_on(Executor* thread) {
  thread_ = thread;
  while (thread_ == nullptr && !waiting_.empty()) {
    complete_next();
  }
}

void SimDisk::fail_after(std::uint64_t skipped) {
  set_fault([this, at = operations() + skipped + 1](Operation operation,
                                                    const std::string& path) -> Status {
    if (operation == Operation::kRead || operations() != at) {
      return {};
    }
    has_failed_ = true;
    simulation_.note("injected I/O error on " + path);
    return Error(Errc::kIo, fmt::format("write {}: Input/output error", path));
  });
}

void SimDisk::set_full(bool is_full) {
  is_full_ = is_full;
  set_capacity(is_full ? 1 : UINT64_MAX);  // 0 would mean that the size is unknown
}

void SimDisk::heal() {
  set_fault(nullptr);
  set_full(false);
  cut_power_at(UINT64_MAX / 2);
  latency_ = kUsualLatency;
}

}  // namespace weir::log::sim
