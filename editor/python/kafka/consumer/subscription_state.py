from abc import ABC, abstractmethod


class ConsumerRebalanceListener(ABC):
    @abstractmethod
    def on_partitions_revoked(self, revoked):
        pass

    @abstractmethod
    def on_partitions_assigned(self, assigned):
        pass

    def on_partitions_lost(self, lost):
        return self.on_partitions_revoked(lost)


class AsyncConsumerRebalanceListener(ABC):
    @abstractmethod
    async def on_partitions_revoked(self, revoked):
        pass

    @abstractmethod
    async def on_partitions_assigned(self, assigned):
        pass

    async def on_partitions_lost(self, lost):
        await self.on_partitions_revoked(lost)
