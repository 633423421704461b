//! The text of Kafka's `Topology.describe()`.
//!
//! Kafka sorts nodes by a size that it computes in the order of a hash map, and which changes while they are in sorted
//! sets. The same text needs the same steps.

use std::cmp::Reverse;

use shore_base::SmallSort;
use shore_base::java::{sort_like_hash_map, string_hash};

use super::{NodeId, Subtopology, Topology};

#[derive(Clone, Default)]
struct Links {
    predecessors: TreeSet,
    successors: TreeSet,
}

impl Topology {
    pub fn describe(&self) -> String {
        let mut text = "Topologies:\n ".to_owned();
        for (id, subtopology) in self.subtopologies.iter().enumerate() {
            let remark = if subtopology.is_global { " for global store (will not generate tasks)" } else { "" };
            text += &format!("  Sub-topology: {id}{remark}\n");
            let (order, links) = self.link(subtopology);
            for node in order {
                text += &self.describe_node(node, &links[node]);
            }
            text.extend((!subtopology.is_global).then_some('\n'));
        }
        text
    }

    /// Returns the nodes in their printed order, and the links of each node.
    fn link(&self, subtopology: &Subtopology) -> (Vec<NodeId>, Vec<Links>) {
        let mut order = subtopology.nodes.clone();
        sort_like_hash_map(&mut order, |node| string_hash(&self.nodes[*node].name));
        let mut sizes = vec![1_i32; self.nodes.len()];
        let mut links = vec![Links::default(); self.nodes.len()];
        let rank = |sizes: &[i32], node: NodeId| (Reverse(sizes[node]), &self.nodes[node].name);
        for &node in &order {
            for &parent in &self.nodes[node].parents {
                let is_before = |a, b| rank(&sizes, a) < rank(&sizes, b);
                links[node].predecessors.insert(parent, &is_before);
                links[parent].successors.insert(node, &is_before);
                // The size reaches each ancestor once for each path.
                let mut added = vec![0_i32; parent + 1];
                added[parent] = sizes[node];
                for ancestor in (0..=parent).rev() {
                    sizes[ancestor] = sizes[ancestor].wrapping_add(added[ancestor]);
                    for predecessor in links[ancestor].predecessors.to_vec() {
                        added[predecessor] = added[predecessor].wrapping_add(added[ancestor]);
                    }
                }
            }
        }
        order.small_sort_by_key(|node| rank(&sizes, *node));
        (order, links)
    }

    fn describe_node(&self, id: NodeId, links: &Links) -> String {
        let node = &self.nodes[id];
        let name = &node.name;
        let arrow = |arrow: &str, set: &TreeSet| {
            let names: Vec<&str> = set.to_vec().into_iter().map(|node| self.nodes[node].name.as_str()).collect();
            format!("      {arrow} {}\n", if names.is_empty() { "none".to_owned() } else { names.join(", ") })
        };
        let to = arrow("-->", &links.successors);
        let from = arrow("<--", &links.predecessors);
        if let Some(topic) = node.output_topic() {
            return format!("    Sink: {name} (topic: {})\n{from}", self.topics[topic].short_name);
        }
        if node.parents.is_empty() {
            let topics = node.input_topics().iter().map(|topic| self.topics[*topic].short_name.as_str());
            return format!("    Source: {name} (topics: [{}])\n{to}", join_hash_set(topics.collect()));
        }
        let stores = node.store.iter().chain(&node.other_stores).map(|store| self.stores[*store].name.as_str());
        format!("    Processor: {name} (stores: [{}])\n{to}{from}", join_hash_set(stores.collect()))
    }
}

fn join_hash_set(mut names: Vec<&str>) -> String {
    sort_like_hash_map(&mut names, |name| string_hash(name));
    names.join(", ")
}

/// A red-black tree with the shape of Java's `TreeSet`. The shape decides which items a new one is compared with.
#[derive(Clone, Default)]
struct TreeSet(Option<Box<Branch>>);

#[derive(Clone)]
struct Branch {
    item: NodeId,
    is_red: bool,
    children: [TreeSet; 2],
}

impl TreeSet {
    fn insert(&mut self, item: NodeId, is_before: &dyn Fn(NodeId, NodeId) -> bool) {
        self.insert_below(item, is_before);
        self.paint(false);
    }

    fn insert_below(&mut self, item: NodeId, is_before: &dyn Fn(NodeId, NodeId) -> bool) {
        let Some(branch) = &mut self.0 else {
            self.0 = Some(Box::new(Branch { item, is_red: true, children: Default::default() }));
            return;
        };
        let side = usize::from(!is_before(item, branch.item));
        branch.children[side].insert_below(item, is_before);
        let red_child = branch.children[side].0.as_ref().filter(|child| child.is_red);
        let Some(red_grandchild) = red_child.and_then(|child| child.children.iter().position(Self::is_red)) else {
            return;
        };
        branch.is_red = true;
        if branch.children[1 - side].is_red() {
            branch.children[0].paint(false);
            return branch.children[1].paint(false);
        }
        if red_grandchild != side {
            branch.children[side].lift(red_grandchild);
        }
        self.lift(side);
        self.paint(false);
    }

    /// Rotates the child on this side to the top.
    fn lift(&mut self, side: usize) {
        let mut top = self.0.take().expect("the tree has a root");
        let mut child = top.children[side].0.take().expect("the child is red");
        top.children[side] = std::mem::take(&mut child.children[1 - side]);
        child.children[1 - side] = Self(Some(top));
        self.0 = Some(child);
    }

    fn is_red(&self) -> bool {
        self.0.as_ref().is_some_and(|branch| branch.is_red)
    }

    fn paint(&mut self, is_red: bool) {
        if let Some(branch) = &mut self.0 {
            branch.is_red = is_red;
        }
    }

    fn to_vec(&self) -> Vec<NodeId> {
        let Some(branch) = &self.0 else { return Vec::new() };
        [branch.children[0].to_vec(), vec![branch.item], branch.children[1].to_vec()].concat()
    }
}
