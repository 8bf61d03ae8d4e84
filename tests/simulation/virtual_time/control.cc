// What a driver can do beyond system calls. control.py documents these functions.
#include "tests/simulation/virtual_time/processes.h"
#include "tests/simulation/virtual_time/turn.h"

#include <cstdio>

namespace weir::virtual_time {
namespace {

int process_of(pid_t pid) {
  return pid == 0 ? kNone : pid - kPidOffset;
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

std::uint64_t virtual_time_hash() {
  return scheduler().hash();
}

std::uint64_t virtual_time_switches() {
  return scheduler().switches();
}

void virtual_time_jump(Nanos time) {
  scheduler().advance(time);
}

void virtual_time_cut(pid_t pid, pid_t other, Nanos time) {
  network().cut(process_of(pid), process_of(other), now() + time);
}

void virtual_time_reset(pid_t pid, pid_t other) {
  network().reset(process_of(pid), process_of(other));
}

void virtual_time_fill(const char* folder) {
  std::snprintf(world().full_folder.data(), world().full_folder.size(), "%s", folder);
}

bool virtual_time_await(int api_key, bool is_for_response, Nanos time, pid_t* client_and_server) {
  Trigger& trigger = network().trigger() = {this_thread(), api_key, is_for_response, kNone, kNone};
  for (const Nanos due = now() + time; trigger.thread != kNone && now() < due;) {
    wait_until(due);
  }
  trigger.thread = kNone;
  client_and_server[0] = kPidOffset + trigger.client;
  client_and_server[1] = kPidOffset + trigger.server;
  return trigger.client != kNone;
}

}  // extern "C"
#pragma GCC visibility pop

}  // namespace weir::virtual_time
