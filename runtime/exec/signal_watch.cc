#include <weir/runtime/executor.h>
#include <weir/runtime/internal/host_owned.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/thread_annotations.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <exception>
#include <pthread.h>
#include <semaphore.h>
#include <thread>
#include <unistd.h>
#include <utility>

namespace weir {

namespace {

constexpr std::array<int, 2> kSignals{SIGINT, SIGTERM};

// Takes the signals for one watch. It is reused but never freed, because the signal handler reads
// the list without a lock. Bounds: the most watches that existed at once.
struct SignalMailbox {
  std::atomic<pid_t> process{0};  // free unless this is the present process
  std::array<std::atomic<int>, kSignals.size()> pending{};
  sem_t arrived{};
  SignalMailbox* next = nullptr;
};

std::atomic<SignalMailbox*> g_mailboxes{nullptr};
std::array<struct sigaction, kSignals.size()> g_host_actions;  // from before the first watch

// Serializes the changes of both.
Mutex& mailbox_mutex() {
  static auto& mutex = *new Mutex();
  return mutex;
}

void deliver_signal(int signal) {
  const int saved = errno;
  const std::size_t index = signal == kSignals[0] ? 0 : 1;
  const pid_t self = ::getpid();
  bool is_watched = false;
  for (SignalMailbox* mailbox = g_mailboxes; mailbox != nullptr; mailbox = mailbox->next) {
    if (mailbox->process == self) {
      ++mailbox->pending[index];
      ::sem_post(&mailbox->arrived);
      is_watched = true;
    }
  }
  if (!is_watched) {  // the last watch has just ended, or a child has inherited this handler
    ::sigaction(signal, &g_host_actions[index], nullptr);
    ::raise(signal);
  }
  errno = saved;
}

// After exec, a signal that the host ignored would otherwise end the child.
void restore_actions_in_child() {
  for (std::size_t i = 0; i < kSignals.size(); ++i) {
    struct sigaction present{};
    if (::sigaction(kSignals[i], nullptr, &present) == 0 && present.sa_handler == deliver_signal) {
      ::sigaction(kSignals[i], &g_host_actions[i], nullptr);
    }
  }
}

template <class Predicate>
SignalMailbox* find_mailbox(Predicate matches) {
  SignalMailbox* mailbox = g_mailboxes;
  while (mailbox != nullptr && !matches(mailbox->process == ::getpid())) {
    mailbox = mailbox->next;
  }
  return mailbox;
}

bool are_signals_watched() {
  return find_mailbox([](bool is_used) { return is_used; }) != nullptr;
}

SignalMailbox& open_mailbox() {
  const MutexLock lock(mailbox_mutex());
  if (g_mailboxes == nullptr) {
    ::pthread_atfork(nullptr, nullptr, restore_actions_in_child);
  }
  const bool is_first = !are_signals_watched();
  SignalMailbox* mailbox = find_mailbox([](bool is_used) { return !is_used; });
  if (mailbox == nullptr) {
    mailbox = new SignalMailbox();
    ::sem_init(&mailbox->arrived, 0, 0);
    mailbox->next = g_mailboxes;
    g_mailboxes = mailbox;
  }
  for (std::atomic<int>& count : mailbox->pending) {
    count = 0;
  }
  mailbox->process = ::getpid();
  struct sigaction action{};
  action.sa_handler = deliver_signal;
  sigfillset(&action.sa_mask);
  for (std::size_t i = 0; is_first && i < kSignals.size(); ++i) {
    struct sigaction previous{};
    ::sigaction(kSignals[i], &action, &previous);
    if (previous.sa_handler != deliver_signal) {  // otherwise the parent has saved it
      g_host_actions[i] = previous;
    }
  }
  return *mailbox;
}

void close_mailbox(SignalMailbox* mailbox) {
  const MutexLock lock(mailbox_mutex());
  mailbox->process = 0;
  for (std::size_t i = 0; !are_signals_watched() && i < kSignals.size(); ++i) {
    ::sigaction(kSignals[i], &g_host_actions[i], nullptr);
  }
}

class MailboxWatch final : public internal::HostOwned, public SignalWatch {
 public:
  explicit MailboxWatch(std::function<void(int)> handler)
      : handler_(std::move(handler)), thread_([this] { run(); }) {}

  ~MailboxWatch() override {
    is_stopping_ = true;
    ::sem_post(&mailbox_->arrived);
    thread_.join();
  }

  // A handler that calls exit() deletes a static watch on the thread that the destructor would join.
  // Unlike other functions of the user, it blocks no other object, so it has no UserCodeScope.
  static void operator delete(MailboxWatch* watch, std::destroying_delete_t tag) {
    if (watch->thread_.get_id() != std::this_thread::get_id()) {
      HostOwned::operator delete(watch, tag);
    }
  }
  static void* operator new(std::size_t bytes) { return HostOwned::operator new(bytes); }
  static void operator delete(void* memory) { HostOwned::operator delete(memory); }

 private:
  void run() {
    while (!is_stopping_) {
      ::sem_wait(&mailbox_->arrived);
      for (std::size_t i = 0; i < kSignals.size(); ++i) {
        for (int count = mailbox_->pending[i].exchange(0); count > 0; --count) {
          call_handler(kSignals[i]);
        }
      }
    }
  }

  void call_handler(int signal) {
    try {
      handler_(signal);
    } catch (const std::exception& thrown) {
      WEIR_ERROR("signal handler threw signal={} what=\"{}\"", signal, thrown.what());
    } catch (...) {
      WEIR_ERROR("signal handler threw signal={} what=\"not a std::exception\"", signal);
    }
  }

  const std::function<void(int)> handler_;
  const std::unique_ptr<SignalMailbox, void (*)(SignalMailbox*)> mailbox_{&open_mailbox(),
                                                                          close_mailbox};
  std::atomic<bool> is_stopping_{false};
  std::thread thread_;
};

}  // namespace

std::unique_ptr<SignalWatch> watch_termination_signals(std::function<void(int)> handler) {
  WEIR_ASSERT(handler != nullptr);
  return std::make_unique<MailboxWatch>(std::move(handler));
}

}  // namespace weir
