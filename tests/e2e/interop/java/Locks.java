// SPDX-License-Identifier: Apache-2.0
// What makes services wait for one another.
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.locks.InterProcessLock;
import org.apache.curator.framework.recipes.locks.InterProcessMultiLock;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.framework.recipes.locks.Revoker;

final class Locks {
    private static final int SOON = 50; // ms, for what is not to be had
    private static final int LONG = 60; // s, for what is

    private interface Task {
        void run() throws Exception;
    }

    /** Starts a thread; the returned list gets what went wrong in it. */
    private static Thread start(List<Throwable> problems, Task task) {
        Thread thread = new Thread(() -> {
            try {
                task.run();
            } catch (Exception | AssertionError problem) {
                problems.add(problem);
            }
        });
        thread.start();
        return thread;
    }

    static void mutex(CuratorFramework one, CuratorFramework two) throws Exception {
        int[] counted = {0}; // written by whoever holds the lock
        AtomicInteger inside = new AtomicInteger();
        List<Throwable> problems = new ArrayList<>();
        List<Thread> threads = new ArrayList<>();
        for (CuratorFramework client : Arrays.asList(one, two, one, two)) {
            threads.add(start(problems, () -> {
                InterProcessMutex mutex = new InterProcessMutex(client, "/mutex");
                for (int i = 0; i < 10; i++) {
                    mutex.acquire();
                    mutex.acquire(); // reentrant
                    Recipes.check(inside.incrementAndGet() == 1, "one is inside");
                    int before = counted[0];
                    client.checkExists().forPath("/mutex"); // gives the others time to enter
                    counted[0] = before + 1;
                    inside.decrementAndGet();
                    mutex.release();
                    mutex.release();
                }
            }));
        }
        for (Thread thread : threads) {
            thread.join();
        }
        Recipes.check(problems.isEmpty() && counted[0] == 40, counted[0] + " of 40 " + problems);
    }

    static void revocableMutex(CuratorFramework one, CuratorFramework two) throws Exception {
        InterProcessMutex held = new InterProcessMutex(one, "/revocable");
        AtomicInteger asked = new AtomicInteger();
        held.makeRevocable(mutex -> asked.incrementAndGet());
        held.acquire();
        InterProcessMutex wanted = new InterProcessMutex(two, "/revocable");
        Recipes.check(!wanted.acquire(SOON, TimeUnit.MILLISECONDS), "it is held");
        Revoker.attemptRevoke(two, wanted.getParticipantNodes().iterator().next());
        Recipes.await("its holder is asked", () -> asked.get() == 1);
        held.release();
        Recipes.check(wanted.acquire(LONG, TimeUnit.SECONDS), "it was given back");
        wanted.release();
    }

    static void readWriteLock(CuratorFramework one, CuratorFramework two) throws Exception {
        InterProcessReadWriteLock ones = new InterProcessReadWriteLock(one, "/rw");
        InterProcessReadWriteLock twos = new InterProcessReadWriteLock(two, "/rw");
        ones.readLock().acquire();
        Recipes.check(twos.readLock().acquire(LONG, TimeUnit.SECONDS), "two may read");
        Recipes.check(!twos.writeLock().acquire(SOON, TimeUnit.MILLISECONDS), "none may write");
        twos.readLock().release();
        ones.readLock().release();
        ones.writeLock().acquire();
        ones.readLock().acquire(); // a writer may become a reader
        Recipes.check(!twos.readLock().acquire(SOON, TimeUnit.MILLISECONDS), "none may read");
        ones.writeLock().release();
        Recipes.check(twos.readLock().acquire(LONG, TimeUnit.SECONDS), "all are readers");
        twos.readLock().release();
        ones.readLock().release();
    }

    static void multiLock(CuratorFramework one, CuratorFramework two) throws Exception {
        List<String> paths = Arrays.asList("/multi/a", "/multi/b");
        InterProcessLock all = new InterProcessMultiLock(one, paths);
        InterProcessLock single = new InterProcessMutex(two, "/multi/b");
        single.acquire();
        Recipes.check(!all.acquire(SOON, TimeUnit.MILLISECONDS), "one of them is taken");
        single.release();
        Recipes.check(all.acquire(LONG, TimeUnit.SECONDS), "both are free");
        Recipes.check(!single.acquire(SOON, TimeUnit.MILLISECONDS), "both are taken");
        all.release();
    }

    static void semaphore(CuratorFramework one, CuratorFramework two) throws Exception {
        InterProcessSemaphoreV2 ones = new InterProcessSemaphoreV2(one, "/semaphore", 3);
        InterProcessSemaphoreV2 twos = new InterProcessSemaphoreV2(two, "/semaphore", 3);
        Collection<Lease> leases = ones.acquire(2);
        Lease third = twos.acquire();
        Recipes.check(twos.acquire(SOON, TimeUnit.MILLISECONDS) == null, "there are three");
        ones.returnAll(leases);
        Lease next = twos.acquire(LONG, TimeUnit.SECONDS);
        Recipes.check(next != null, "two were given back");
        twos.returnLease(next);
        twos.returnLease(third);
    }

    static void barrier(CuratorFramework one, CuratorFramework two) throws Exception {
        DistributedBarrier gate = new DistributedBarrier(one, "/barrier");
        gate.setBarrier();
        DistributedBarrier same = new DistributedBarrier(two, "/barrier");
        Recipes.check(!same.waitOnBarrier(SOON, TimeUnit.MILLISECONDS), "it is closed");
        List<Throwable> problems = new ArrayList<>();
        Thread waiter = start(problems,
            () -> Recipes.check(same.waitOnBarrier(LONG, TimeUnit.SECONDS), "it was opened"));
        gate.removeBarrier();
        waiter.join();
        Recipes.check(problems.isEmpty(), problems.toString());
    }

    static void doubleBarrier(CuratorFramework one, CuratorFramework two) throws Exception {
        AtomicInteger arrived = new AtomicInteger();
        AtomicInteger left = new AtomicInteger();
        List<Throwable> problems = new ArrayList<>();
        List<Thread> threads = new ArrayList<>();
        for (CuratorFramework client : Arrays.asList(one, two, two)) {
            threads.add(start(problems, () -> {
                DistributedDoubleBarrier barrier =
                    new DistributedDoubleBarrier(client, "/double", 3);
                arrived.incrementAndGet();
                Recipes.check(barrier.enter(LONG, TimeUnit.SECONDS), "all came");
                Recipes.check(arrived.get() == 3, "none is in before all have come");
                left.incrementAndGet();
                Recipes.check(barrier.leave(LONG, TimeUnit.SECONDS), "all left");
                Recipes.check(left.get() == 3, "none is out before all leave");
            }));
        }
        for (Thread thread : threads) {
            thread.join();
        }
        Recipes.check(problems.isEmpty(), problems.toString());
    }
}
