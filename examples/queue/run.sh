#!/bin/sh
# Two producers and four consumers, each with its own mount. One order cannot be handled, and is set aside.
# shellcheck source=examples/setup.sh
. "$(dirname "$0")/../setup.sh"

mount_as admin
mkdir "$dir/admin/queue"
: >"$dir/log"

for consumer in 1 2 3 4; do
    mount_as consumer$consumer
    background zkfsctl consume "$dir/consumer$consumer/queue" --attempts 2 --delay 0 -- grep order >>"$dir/log" 2>/dev/null
done

produce() {
    for number in $(seq 1 20); do
        echo "order $1-$number" | zkfsctl enqueue "$dir/$1/queue" >/dev/null
    done
}
for producer in north south; do
    mount_as $producer
done
echo nonsense | zkfsctl enqueue "$dir/north/queue" >/dev/null
produce north &
north=$!
produce south
wait $north

all_done() {
    [ "$(wc -l <"$dir/log")" -ge 40 ] && [ -z "$(ls "$dir/admin/queue" 2>/dev/null)" ]
}
await all_done
stop_jobs
echo "orders done: $(sort -u "$dir/log" | wc -l)"
echo "set aside: $(cat "$dir"/admin/queue/.failed/*)"

echo '$ the bare mechanism'
mkdir "$dir/north/queue/claimed"
echo "two coffees" >"$dir/north/queue/.zk/sequential/order-"
mv "$dir"/north/queue/order-* "$dir/north/queue/claimed"
cat "$dir"/north/queue/claimed/*

await rm -rf "$dir/north/queue"
