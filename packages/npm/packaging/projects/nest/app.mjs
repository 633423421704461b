// A NestJS service with its production config. It loads kafkajs itself.
import 'reflect-metadata';
import { Controller, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClientKafka, EventPattern, Transport } from '@nestjs/microservices';

const client = {
  brokers: ['kafka.example.com:9093'],
  ssl: true,
  sasl: { mechanism: 'plain', username: 'shop', password: 'secret' },
};

/** Emits an order, and returns those that the service has handled. */
export async function handleOrder(shore) {
  const handled = [];
  class Orders {
    handle(order) {
      handled.push(order);
    }
  }
  class App {}
  // These are decorators, without the compiler that they would need.
  EventPattern('orders')(Orders.prototype, 'handle', Object.getOwnPropertyDescriptor(Orders.prototype, 'handle'));
  Controller()(Orders);
  Module({ controllers: [Orders] })(App);

  const options = { client, consumer: { groupId: 'billing' } };
  const app = await NestFactory.createMicroservice(App, { logger: false, transport: Transport.KAFKA, options });
  await app.listen();
  const sender = new ClientKafka({ client, producerOnlyMode: true });
  await new Promise((complete, error) => sender.emit('orders', { apples: 2 }).subscribe({ complete, error }));
  await shore.waitUntilConsumed('billing-server', { timeout: 30_000 });
  await Promise.all([sender.close(), app.close()]);
  return handled;
}
