import sys
import threading
import time

from kafka import KafkaProducer

producer = KafkaProducer(linger_ms=5000)
producer.send("single", b"tea")
producer.flush()


def send_late():
    time.sleep(1)
    producer.send("single", b"lamp")
    print("the thread outlives sys.exit(), and the producer is closed after it")


threading.Thread(target=send_late).start()
sys.exit(0)
