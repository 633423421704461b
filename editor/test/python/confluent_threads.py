import queue
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime

from confluent_kafka import Consumer, Producer

CONFIG = {"bootstrap.servers": "localhost:9092"}
received = queue.Queue()
stop = threading.Event()


def consume():
    consumer = Consumer({**CONFIG, "group.id": "threads", "auto.offset.reset": "earliest"})
    consumer.subscribe(["single"])
    while not stop.is_set():
        message = consumer.poll(0)
        if message is not None:
            received.put((threading.current_thread().name, message.value()))
    consumer.close()


def work(number):
    time.sleep(1)
    return number * number


thread = threading.Thread(target=consume, name="reader")
thread.start()
producer = Producer(CONFIG)
started = datetime.now()
with ThreadPoolExecutor(4) as pool:
    for square in pool.map(work, range(4)):
        producer.produce("single", str(square))
print("seconds:", (datetime.now() - started).seconds)
while len(producer) > 0:
    producer.poll(0)
print([received.get(timeout=20) for _ in range(4)])
stop.set()

# A pool that was not shut down does not keep the program running.
pool = ThreadPoolExecutor(1)
print(pool.submit(work, 3).result())
